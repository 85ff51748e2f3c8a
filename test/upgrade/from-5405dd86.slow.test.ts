import { it } from "node:test";

import { missingHistory } from "../../scripts/revisions.ts";
import { testEveryKind } from "./every-kind.ts";
import { TODAY } from "./release.ts";
import { testRelease } from "./upgrade.ts";

const commit = "5405dd86";
const skip = await missingHistory(TODAY, commit);

it(`an upgrade from ${commit}`, { skip }, (t) => testEveryKind(t, commit));
it(`the release ${commit}`, { skip }, (t) => testRelease(t, commit));
