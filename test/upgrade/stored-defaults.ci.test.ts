import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { TODAY } from "./release.ts";
import { leaveStoredDefaults } from "./stored-defaults.ts";
import { SETTINGS, testUpgrade } from "./upgrade.ts";

const commit = "1a088bc9";

it(`the defaults that ${commit} has stored`, { skip: await missingHistory(TODAY, commit) }, (t) =>
  testUpgrade(t, { commit, settings: () => SETTINGS, fill: leaveStoredDefaults }),
);
