/** What the chart renders and the units say, without an image or a cluster. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { optionsFromEnvironment } from "@baton/tasks";
import { parseAllDocuments } from "yaml";
import { z } from "zod";

import { condaProgram, lacksCondaPrograms } from "../conda-program.ts";

const DEPLOY = path.join(import.meta.dirname, "../../deploy");
const Variables = z.array(z.object({ name: z.string(), value: z.string().optional() }));

/** A part of the first resource of a kind. */
function rendered(values: object, kind: string, at: readonly (string | number)[]): unknown {
  const command = ["template", path.join(DEPLOY, "helm/baton"), "--values=-"];
  const input = JSON.stringify({ tls: { secretName: "baton-tls" }, ...values });
  const text = execFileSync(condaProgram("helm"), command, { input, stdio: "pipe" });
  const resource = parseAllDocuments(String(text)).find((one) => one.get("kind") === kind);
  return JSON.parse(JSON.stringify(resource?.getIn(at)));
}

describe("the chart", { skip: lacksCondaPrograms("helm") }, () => {
  it("tells a service mesh whether its ports use TLS", () => {
    const ports = (secretName: string) =>
      rendered({ tls: { secretName, allowUnencrypted: true } }, "Service", ["spec", "ports"]);

    assert.partialDeepStrictEqual(ports(""), [{ appProtocol: "http" }, { appProtocol: "grpc" }]);
    assert.partialDeepStrictEqual(ports("a"), [{ appProtocol: "https" }, { appProtocol: "tls" }]);
  });

  it("needs TLS, or consent to go without", () => {
    assert.throws(() => rendered({ tls: {} }, "Service", []), /tls\.allowUnencrypted=true/);
  });

  it("annotates the Service", () => {
    const server = { serviceAnnotations: { a: "true" } };

    assert.deepEqual(rendered({ server }, "Service", ["metadata", "annotations"]), { a: "true" });
  });

  it("passes the placement of container jobs to workers", () => {
    const kubernetes = {
      ...{ namespace: "jobs", annotations: { a: "b,c" }, nodeSelector: { pool: "batch" } },
      tolerations: [{ key: "batch", effect: "NoExecute", tolerationSeconds: 60 }],
    };
    const worker = { containers: { images: ["a"], ...kubernetes } };
    const at = ["spec", "template", "spec", "containers", 0, "env"];

    const env = Variables.parse(rendered({ server: { enabled: false }, worker }, "Deployment", at));

    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value]));
    assert.partialDeepStrictEqual(optionsFromEnvironment(variables), { container: { kubernetes } });
    assert.throws(
      () => optionsFromEnvironment({ ...variables, BATON_TASKS_CONTAINER_NODE_SELECTOR: "a=b" }),
      /NODE_SELECTOR must be JSON such as/,
    );
  });
});

describe("the systemd units", () => {
  it("keep running when the kernel kills the process of a job", () => {
    for (const unit of ["baton.service", "baton-worker.service"])
      assert.match(
        readFileSync(path.join(DEPLOY, "systemd", unit), "utf8"),
        /^OOMPolicy=continue$/m,
      );
  });
});
