/** Compares one scenario. A difference counts only if Conductor gives the same answers twice. */
import { isDeepStrictEqual } from "node:util";

import { readCached, writeCached } from "./cache.ts";
import { differencesOf } from "./mismatches.ts";
import { OVERTAKEN } from "./races.ts";
import { record } from "./record.ts";
import type { Recording } from "./recording.ts";
import { replay, UNSETTLED, type Verdict } from "./replay.ts";
import type { Scenario } from "./scenario.ts";
import type { Target } from "./session.ts";

const PLAYS_MAX = 3;

export interface Court {
  /** Without it, only what is in the cache is compared. */
  readonly conductor: Target | undefined;
  /** Without it, Conductor is compared with itself. */
  readonly baton: Target | undefined;
  readonly cache: string | undefined;
  readonly ignored: readonly string[];
}

export interface Judgement {
  readonly recording: Recording;
  readonly verdict: Verdict;
}

/** @returns nothing if there is neither a recording nor a Conductor */
export async function judge(court: Court, scenario: Scenario): Promise<Judgement | undefined> {
  const { conductor, baton, cache } = court;
  const plays = cache === undefined ? [] : await readCached(cache, scenario);
  const play = async (index: number): Promise<Recording | undefined> => {
    if (index === plays.length && index < PLAYS_MAX && conductor !== undefined) {
      // Now and then Conductor loses a lock, and a request waits for it until it times out.
      plays.push(await record(conductor, scenario).catch(() => record(conductor, scenario)));
      if (cache !== undefined) await writeCached(cache, scenario, plays);
    }
    return plays[index];
  };
  if (baton === undefined) {
    const [first, second] = [await play(0), await play(1)];
    return first && second && { recording: first, verdict: between(first, second) };
  }
  const judgements: Judgement[] = [];
  let overtaken: Judgement | undefined;
  for (let index = 0; index < PLAYS_MAX; index++) {
    const recording = await play(index);
    if (recording === undefined) break;
    const isLike = (earlier: Judgement): boolean => {
      const again = between(earlier.recording, recording);
      return again.outcome !== "different" || again.steps > earlier.verdict.steps;
    };
    const confirmed = judgements.find(isLike);
    // A later play in the cache may still have gone Baton's way.
    if (confirmed !== undefined && index === plays.length - 1) return confirmed;
    if (confirmed !== undefined) continue;
    const verdict = await replay(baton, scenario, recording, { ignored: court.ignored });
    if (verdict.outcome === "cut" && verdict.reason === OVERTAKEN) {
      overtaken = { recording, verdict };
      continue;
    }
    if (verdict.outcome !== "different") return { recording, verdict };
    judgements.push({ recording, verdict });
  }
  const [first] = judgements;
  if (first === undefined || judgements.length < PLAYS_MAX) return first ?? overtaken;
  const { steps, listed } = first.verdict;
  const reason = "Conductor answered differently in each play";
  return { ...first, verdict: { outcome: "cut", reason, steps, listed } };
}

/** Compares two plays on Conductor. */
function between(first: Recording, second: Recording): Verdict {
  for (const [steps, step] of first.entries()) {
    const other = second[steps];
    if (other === undefined || !isDeepStrictEqual(step.action, other.action)) {
      const differences = [
        { kind: "action", path: ["action"], conductor: step.action, baton: other?.action },
      ];
      return { outcome: "different", differences, state: {}, steps, listed: [] };
    }
    const differences = differencesOf(step, other);
    if (differences.length > 0) {
      return { outcome: "different", differences, state: other.state, steps, listed: [] };
    }
    if (step.unsettled !== undefined) {
      return { outcome: "cut", reason: UNSETTLED, steps, listed: [] };
    }
  }
  return { outcome: "equal", steps: first.length, listed: [] };
}
