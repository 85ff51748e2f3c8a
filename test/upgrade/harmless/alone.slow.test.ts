/** The harmless programs that need only Baton and its SDKs. */
import { RELEASES } from "../../../scripts/revisions.ts";
import { compareHarmless } from "./compare.ts";

for (const { commit } of RELEASES.toReversed())
  await compareHarmless(commit, ({ needs }) => needs === undefined || needs === "Python");
