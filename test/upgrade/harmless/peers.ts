/** For each peer, a function that installs it where that is possible, and returns why its programs are skipped otherwise. */
import { kafkaMissing } from "../../../packages/server/test/a-kafka.ts";
import { lacksBroker } from "../../../packages/server/test/compat/brokers.ts";
import { lacksDebianPostgres } from "../../../packages/server/test/debian-postgres.ts";
import { lacksLibraries } from "../../../packages/server/test/outbox/libraries.ts";
import { lacksKubernetes } from "../../a-kubernetes.ts";
import { lacksPodman } from "../../a-podman.ts";
import { lacksCondaPrograms } from "../../conda-program.ts";
import { lacksRegistry } from "../../containers/a-registry.ts";
import { lacksPython } from "../../python-environment.ts";
import type { Peer } from "./program.ts";

export const LACKS: Readonly<Record<Peer, () => Promise<string | undefined> | string | false>> = {
  Python: lacksPython,
  Prisma: lacksLibraries,
  Kafka: kafkaMissing,
  NATS: () => lacksBroker("nats-server"),
  SeaweedFS: () => lacksCondaPrograms("weed"),
  Podman: () => lacksPodman() || lacksRegistry(),
  Kubernetes: lacksKubernetes,
  "PostgreSQL of Debian": lacksDebianPostgres,
};
