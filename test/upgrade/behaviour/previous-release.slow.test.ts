import { RELEASES } from "../../../scripts/revisions.ts";
import { compareRelease } from "./compare-release.ts";

for (const { commit } of RELEASES.slice(-2, -1)) await compareRelease(commit);
