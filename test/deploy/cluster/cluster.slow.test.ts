/** The image and the chart on a real Kubernetes node. */
import { before, describe } from "node:test";

import { lacksDebianPostgres } from "../../../packages/server/test/debian-postgres.ts";
import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import { aPodman } from "../../a-podman.ts";
import { lacksRegistry } from "../../containers/a-registry.ts";
import { lacksProgram } from "../../debian-program.ts";
import { buildImage, lacksImageTools } from "../an-image.ts";
import { lacksCluster } from "./a-cluster.ts";
import { anInstallation, type Installation } from "./an-installation.ts";
import { describeContainers } from "./containers-suite.ts";
import { describeRollouts } from "./rollouts-suite.ts";

const skip =
  lacksImageTools() ||
  lacksCluster() ||
  lacksDebianPostgres() ||
  lacksRegistry() ||
  lacksProgram("curl");

describe("on a Kubernetes node", { skip }, () => {
  const cleanup = suiteCleanup();
  let installation: Installation;
  before(async () => {
    const podman = await aPodman(cleanup);
    await buildImage(podman);
    installation = await anInstallation(cleanup, podman);
  });

  describeContainers(() => installation);
  describeRollouts(() => installation);
});
