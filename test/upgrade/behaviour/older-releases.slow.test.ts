import { RELEASES } from "../../../scripts/revisions.ts";
import { compareRelease } from "./compare-release.ts";

for (const { commit } of RELEASES.slice(0, -2)) await compareRelease(commit);
