import type { HarmlessPrograms } from "./program.ts";
import { ACCESS } from "./schema-0139/access.ts";
import { AGENTS } from "./schema-0139/agents.ts";
import { DEPLOYMENTS } from "./schema-0139/deployments.ts";
import { JOBS } from "./schema-0139/jobs.ts";
import { PYTHON } from "./schema-0139/python.ts";
import { STOPS } from "./schema-0139/stops.ts";
import { TRANSACTIONS } from "./schema-0139/transactions.ts";

export const SCHEMA_0139: HarmlessPrograms = {
  ...ACCESS,
  ...AGENTS,
  ...DEPLOYMENTS,
  ...JOBS,
  ...PYTHON,
  ...STOPS,
  ...TRANSACTIONS,
};
