import type { ReleaseCommit } from "../../../scripts/revisions.ts";
import type { HarmlessPrograms } from "./program.ts";
import { SCHEMA_0001 } from "./schema-0001.ts";
import { SCHEMA_0075 } from "./schema-0075.ts";
import { SCHEMA_0121 } from "./schema-0121.ts";
import { SCHEMA_0139 } from "./schema-0139.ts";
import { SCHEMA_0156 } from "./schema-0156.ts";
import { SCHEMA_0177 } from "./schema-0177.ts";

/** For each release, the programs that guard the rows of its page in docs/upgrading. */
export const PROGRAMS: Readonly<Record<ReleaseCommit, HarmlessPrograms>> = {
  "3ad186d": SCHEMA_0001,
  "7599a007": SCHEMA_0075,
  "3ab34cf7": SCHEMA_0121,
  "90241035": SCHEMA_0139,
  "5405dd86": SCHEMA_0156,
  "60945079": SCHEMA_0177,
};
