import type { HarmlessPrograms } from "./program.ts";
import { CONDUCTOR } from "./schema-0121/conductor.ts";
import { ERRORS } from "./schema-0121/errors.ts";
import { FUNCTIONS } from "./schema-0121/functions.ts";
import { INTAKE } from "./schema-0121/intake.ts";
import { SERVERS } from "./schema-0121/servers.ts";

export const SCHEMA_0121: HarmlessPrograms = {
  ...CONDUCTOR,
  ...ERRORS,
  ...FUNCTIONS,
  ...INTAKE,
  ...SERVERS,
};
