import type { HarmlessPrograms } from "./program.ts";
import { ACCESS } from "./schema-0075/access.ts";
import { COMPATIBILITY } from "./schema-0075/compatibility.ts";
import { CONDUCTOR } from "./schema-0075/conductor.ts";
import { JOBS } from "./schema-0075/jobs.ts";
import { NOTIFICATIONS } from "./schema-0075/notifications.ts";
import { STARTUP } from "./schema-0075/startup.ts";
import { WORKFLOWS } from "./schema-0075/workflows.ts";

export const SCHEMA_0075: HarmlessPrograms = {
  ...ACCESS,
  ...COMPATIBILITY,
  ...CONDUCTOR,
  ...JOBS,
  ...NOTIFICATIONS,
  ...STARTUP,
  ...WORKFLOWS,
};
