/** The harmless programs that need other software, such as a broker or a container runtime. */
import { RELEASES } from "../../../scripts/revisions.ts";
import { compareHarmless } from "./compare.ts";

for (const { commit } of RELEASES.toReversed())
  await compareHarmless(commit, ({ needs }) => needs !== undefined && needs !== "Python");
