/** The task of generated workflows. How a job ends follows from its input and the round, so the reference can predict it. */
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "node:zlib";

import { Fatal, task } from "@baton/sdk";

import type { JournalWriter } from "./journal.ts";
import { MODEL_TASK } from "./model/generate-workflow.ts";
import { randomOf } from "./random.ts";

/** Decides how the jobs of one round end. */
export interface Luck {
  readonly seed: number;
  /** The share of jobs that fail, 0 to 1. */
  readonly failureRate: number;
  /** Part of every result, so that a step which reads the result of another round has a wrong input. */
  readonly mark: number;
}

const DURATION_MS_MAX = 40;
/** Long results are stored apart from the run. */
const LONG_CHARACTERS = 1_100;
const LONG_RATE = 0.05;

/** @param input as JSON. With `isSafe` in it, the job never fails */
export function jobEnd({ seed, failureRate, mark }: Luck, input: string) {
  const hash = crc32(input);
  const length = randomOf(hash)() < LONG_RATE ? LONG_CHARACTERS : 0;
  return {
    state:
      randomOf(seed, hash)() < failureRate && !input.includes('"isSafe":true')
        ? "failed"
        : "succeeded",
    result: `${hash} of round ${mark}`.padEnd(length, "."),
  } as const;
}

/** Tells the workers, which share `directory`, how jobs with this tag end from now on. */
export function writeLuck(directory: string, tag: string, luck: Luck): Promise<void> {
  return writeFile(luckFile(directory, tag), `${luck.seed} ${luck.failureRate} ${luck.mark}`);
}

export function modelTask(journal: JournalWriter, directory: string) {
  return task({
    name: MODEL_TASK,
    retry: { strategy: "fixed", baseMs: 200, jitter: "none" },
    run: async (input: unknown, { fence: { jobId, attempt }, job, signal }) => {
      journal.write("started", jobId, attempt, MODEL_TASK);
      const text = await readFile(luckFile(directory, job.tags[0] ?? ""), "utf8");
      const [seed = 0, failureRate = 0, mark = 0] = text.split(" ").map(Number);
      const { state, result } = jobEnd({ seed, failureRate, mark }, JSON.stringify(input));
      const random = randomOf(seed, crc32(result));
      // Half of the jobs finish although they are cancelled.
      try {
        await sleep(random() * DURATION_MS_MAX, undefined, random() < 0.5 ? { signal } : {});
      } catch (error) {
        journal.write("aborted", jobId, attempt);
        throw error;
      }
      journal.write(state === "failed" ? "threw" : "returned", jobId, attempt, MODEL_TASK);
      if (state === "failed") throw new Fatal("The plan makes this job fail.");
      return result;
    },
  });
}

function luckFile(directory: string, tag: string): string {
  return path.join(directory, `${tag}.luck`);
}
