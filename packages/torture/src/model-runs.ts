/** Carries out the plans of generated runs through the public API, while servers and workers fail. */
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { BatonError, type Client, type Job, type Run } from "@baton/sdk";

import type { Failures } from "./failures.ts";
import { JournalReader } from "./journal.ts";
import { orderFaults, outcomeFaults, type JobTime } from "./model-faults.ts";
import { FAILURE_RATE, GO, planRun, type Command, type Plan, type Round } from "./model-plan.ts";
import { writeLuck } from "./model-task.ts";
import { MODEL_INPUT, MODEL_TASK } from "./model/generate-workflow.ts";
import { randomOf } from "./random.ts";

export interface ModelRunsOptions {
  readonly client: Client;
  readonly failures: Failures;
  /** Of the workers' journals. The plan of a run with a violation is saved there. */
  readonly directory: string;
  readonly seed: number;
  /** Sets its runs and jobs apart from those of other calls. */
  readonly tag: string;
  /** Runs at a time. */
  readonly concurrency: number;
  /** Whether to start the run with this number, from 0. */
  readonly hasMore: (number: number) => boolean;
  /** Runs that have not ended when it aborts are stuck. */
  readonly signal: AbortSignal;
}

export interface ModelVerdict {
  readonly violations: string[];
  runCount: number;
  /** Ends of runs that were compared. */
  roundCount: number;
  /** Runs whose remaining rounds were dropped, because a command got no answer and had no visible effect. */
  abandonedCount: number;
  /** Runs whose remaining rounds were dropped, because a repair needs an operator's answers. The reference interpreter knows no questions. */
  askedCount: number;
}

/** The interval grows with each poll, so that runs which wait for a lease to expire do not load the servers. */
const POLL_MS = 150;
const POLL_MS_MAX = 1_500;
/** Chances at each poll. */
const PAUSE_RATE = 0.15;
const CANCEL_RATE = 0.15;
/** A retried run has failures and cancellations in this number of tries. */
const ROUGH_TRIES = 3;
/** Of one run. The others mostly follow from these. */
const FAULTS_MAX = 3;
const PAGE = 1_000;
const LASTING: ReadonlySet<string> = new Set(["invalid_workflow", "run_not_found"]);
const REFUSALS: ReadonlySet<string> = new Set(["change_refused", "run_finished"]);
/** The refusals of a repair that could repeat or lose an effect. */
const NEEDS_OPERATOR = /could repeat or lose an effect|is still stopping|Retry the run \S+ instead/;

export async function driveModelRuns(options: ModelRunsOptions): Promise<ModelVerdict> {
  const { directory, seed, concurrency, hasMore, signal } = options;
  const verdict: ModelVerdict = {
    violations: [],
    runCount: 0,
    roundCount: 0,
    abandonedCount: 0,
    askedCount: 0,
  };
  const journal = new JournalReader(directory);
  const times = new Map<string, number>();
  const timeOf = ({ id, attempt }: Job, edge: "start" | "end"): number | undefined => {
    for (const entry of journal.read()) {
      const key = `${entry.jobId} ${entry.attempt} ${entry.kind === "started" ? "start" : "end"}`;
      if (entry.place === MODEL_TASK) times.set(key, entry.atMs);
    }
    return times.get(`${id} ${attempt} ${edge}`);
  };
  const driveAll = async (): Promise<void> => {
    while (hasMore(verdict.runCount) && !signal.aborted) {
      const number = verdict.runCount++;
      const run = new ModelRun({ ...options, verdict, timeOf }, number);
      const faults = await run.drive().catch((error: unknown) => {
        return [signal.aborted ? "it has not ended" : String(error)];
      });
      if (faults.length === 0) continue;
      const file = path.join(directory, `plan-${seed}-${number}.json`);
      await writeFile(file, JSON.stringify(run.plan, undefined, 2));
      const name = `generated run ${number} (${run.id}), round ${run.roundNumber}`;
      verdict.violations.push(...faults.slice(0, FAULTS_MAX).map((fault) => `${name}: ${fault}`));
    }
  };
  await Promise.all(Array.from({ length: concurrency }, driveAll)).finally(() => journal.close());
  return verdict;
}

interface Surroundings extends ModelRunsOptions {
  readonly verdict: ModelVerdict;
  readonly timeOf: (job: Job, edge: "start" | "end") => number | undefined;
}

/** `asked`: the call was refused until an operator has decided. `unknown`: the call got no answer, and may still take effect. */
type Answer = "accepted" | "refused" | "asked" | "unknown";

class ModelRun {
  readonly plan: Plan;
  id = "";
  roundNumber = 0;
  readonly #around: Surroundings;
  readonly #tag: string;
  readonly #random: () => number;
  /** Ids of the signals that have not been acknowledged. */
  #signals: string[] = [];
  /** The first of them may have arrived. */
  #isSignalInDoubt = false;
  /** The run and its jobs at its latest end. */
  #last: { readonly run: Run; readonly jobs: readonly Job[] } | undefined;
  readonly #times: JobTime[][] = [];

  constructor(around: Surroundings, number: number) {
    this.#around = around;
    this.#tag = `${around.tag}-${number}`;
    this.#random = randomOf(around.seed, number, 1);
    this.plan = planRun(around.seed, number, this.#tag);
  }

  /** Stops at the first round with violations. @returns them */
  async drive(): Promise<readonly string[]> {
    const { directory, verdict } = this.#around;
    for (const [number, round] of this.plan.rounds.entries()) {
      this.roundNumber = number;
      this.#signals = Array.from({ length: round.signalCount }, (_, at) => `${number}-${at}`);
      this.#isSignalInDoubt = false;
      const { command, luck, isAccepted } = round;
      await writeLuck(directory, this.#tag, this.plan.isRetried ? roughLuck(round, 0) : luck);
      const answer = command === undefined ? await this.#start() : await this.#send(command);
      if (answer === "unknown" && !(await this.#hasChanged())) {
        // Sending it again might apply it twice.
        verdict.abandonedCount += 1;
        break;
      }
      if (answer === "asked") {
        verdict.askedCount += 1;
        break;
      }
      if ((answer !== "refused") !== isAccepted) {
        return [`${JSON.stringify(command)} was ${isAccepted ? "refused" : "accepted"}`];
      }
      const run = await (this.plan.isRetried ? this.#retryToEnd(round) : this.#untilEnd(round));
      if (run === undefined) {
        verdict.askedCount += 1;
        return [];
      }
      const faults = await this.#judge(round, run);
      if (faults.length > 0 && command !== undefined && (await this.#hasAsked(this.id))) {
        verdict.askedCount += 1;
        this.#times.pop();
        break;
      }
      verdict.roundCount += 1;
      if (faults.length > 0) return faults;
    }
    return orderFaults(this.plan, this.#times);
  }

  async #start(): Promise<Answer> {
    const { runs } = this.#around.client;
    const { definition } = this.plan;
    const options = { idempotencyKey: this.#tag };
    ({ id: this.id } = await this.#insist(() => runs.start({ definition }, MODEL_INPUT, options)));
    return "accepted";
  }

  #send(command: Command): Promise<Answer> {
    const { client } = this.#around;
    switch (command.kind) {
      case "retry":
        return this.#ask(client.runs.retry(this.id));
      case "rerun":
        return this.#ask(client.runs.rerun(this.id, command.step, command.input));
      case "skip":
        return this.#ask(client.runs.skip(this.id, command.step));
      case "redrive": {
        const job = this.#last?.jobs.find(
          ({ state, input }) => state === "dead" && JSON.stringify(input) === command.job,
        );
        return this.#ask(client.redrive(job?.id ?? ""));
      }
    }
  }

  /**
   * Once jobs no longer fail, one retry must be enough, and one more for each call that got no answer.
   *
   * @returns undefined if a retry needs an operator's answers
   */
  async #retryToEnd(round: Round): Promise<Run | undefined> {
    const { client, directory } = this.#around;
    let triesMax = ROUGH_TRIES + 1;
    const ask = async (call: Promise<void>): Promise<Answer> => {
      const answer = await this.#ask(call);
      if (answer === "unknown") triesMax = Math.max(triesMax, tries) + 1;
      return answer;
    };
    let tries = 1;
    for (; ; tries += 1) {
      const run = await this.#untilEnd(round, async () => {
        const isCancelled = tries <= ROUGH_TRIES && this.#random() < CANCEL_RATE;
        if (isCancelled) await ask(client.runs.cancel(this.id));
      });
      if (run.state === "succeeded" || tries >= triesMax) return run;
      await writeLuck(directory, this.#tag, roughLuck(round, tries));
      if ((await ask(client.runs.retry(this.id))) === "asked") return undefined;
    }
  }

  /** Signals, approves, pauses and resumes the run until it has ended. */
  async #untilEnd(round: Round, disturb?: () => Promise<void>): Promise<Run> {
    const { runs } = this.#around.client;
    for (let polls = 1; ; polls += 1) {
      await this.#rest(polls);
      // A redrive in a child workflow does not reopen its parent.
      const isBusy = round.command?.kind === "redrive" && (await this.#hasLiveChild(this.id));
      const run = await this.#insist(() => runs.get(this.id));
      if (run.state !== "running" && !isBusy) return run;
      if (run.pause !== undefined) await this.#ask(runs.resume(this.id));
      else if (this.#random() < PAUSE_RATE) await this.#ask(runs.pause(this.id));
      await disturb?.();
      for (const step of round.approvals) {
        await this.#ask(runs.approve(this.id, step, { isApproved: this.plan.decisions.get(step) }));
      }
      await this.#signal();
    }
  }

  /** Sends some of the signals, so that some are buffered and others are waited for. */
  async #signal(): Promise<void> {
    const { runs } = this.#around.client;
    while (this.#signals.length > 0 && this.#random() < 0.6) {
      const signal = { name: GO.name, payload: GO.payload, id: this.#signals[0] };
      const answer = await this.#ask(runs.signal(this.id, signal));
      this.#isSignalInDoubt ||= answer === "unknown";
      if (answer !== "accepted") return;
      this.#signals.shift();
      this.#isSignalInDoubt = false;
    }
  }

  async #judge({ expected }: Round, run: Run): Promise<readonly string[]> {
    const { timeOf } = this.#around;
    const all = await this.#jobs();
    const earlier = new Set(this.#last?.jobs.map(fenceOf));
    this.#last = { run, jobs: all };
    const isCounted = ({ state }: Job): boolean =>
      !this.plan.isRetried || (state !== "dead" && state !== "cancelled");
    const jobs = all.filter((job) => !earlier.has(fenceOf(job)) && isCounted(job));
    const steps = run.steps.filter(({ name }) => !name.endsWith(".compensate"));
    const faults = outcomeFaults(expected, {
      jobs: jobs.map(({ state, input }) => `${state} ${JSON.stringify(input)}`),
      states: Object.fromEntries(steps.map(({ name, state }) => [name, state])),
      end: { state: run.state, output: run.output ?? null },
    });
    const unsentCount = this.#signals.length - Number(this.#isSignalInDoubt);
    if (unsentCount > 0) faults.push(`it ended before ${unsentCount} of its signals were sent`);
    const times = jobs.map((job) => {
      const [startMs = 0, endMs] = [timeOf(job, "start"), timeOf(job, "end")];
      if (endMs === undefined) faults.push(`no handler has finished job ${job.id}`);
      return { input: JSON.stringify(job.input), startMs, endMs: endMs ?? 0 };
    });
    this.#times.push(times);
    return faults;
  }

  async #hasChanged(): Promise<boolean> {
    const { finishedAt } = await this.#insist(() => this.#around.client.runs.get(this.id));
    const isSameEnd = Number(finishedAt) === Number(this.#last?.run.finishedAt);
    return !isSameEnd || (await this.#jobs()).length !== this.#last?.jobs.length;
  }

  async #hasLiveChild(parentId: string): Promise<boolean> {
    const { runs } = this.#around.client;
    for (const child of await this.#insist(() => Array.fromAsync(runs.list({ parentId })))) {
      if (child.state === "running" || (await this.#hasLiveChild(child.id))) return true;
    }
    return false;
  }

  /** Whether a run or a run below it has stopped at a question that the plan of the repair could not foresee. */
  async #hasAsked(id: string): Promise<boolean> {
    const { runs } = this.#around.client;
    const { warnings, error } = await this.#insist(() => runs.get(id));
    if ([...warnings, error?.message ?? ""].some((text) => NEEDS_OPERATOR.test(text))) return true;
    for (const child of await this.#insist(() => Array.fromAsync(runs.list({ parentId: id })))) {
      if (await this.#hasAsked(child.id)) return true;
    }
    return false;
  }

  /** Of the whole tree, newest first. */
  async #jobs(): Promise<readonly Job[]> {
    const jobs: Job[] = [];
    let cursor: string | undefined;
    do {
      const options = { limit: PAGE, cursor, includePayloads: true };
      const page = await this.#insist(() =>
        this.#around.client.listJobs({ tag: this.#tag }, options),
      );
      jobs.push(...page.jobs);
      cursor = page.nextCursor;
    } while (cursor !== undefined);
    return jobs;
  }

  async #ask(call: Promise<void>): Promise<Answer> {
    const answer = call.then(
      (): Answer => "accepted",
      (error: unknown): Answer => {
        if (!(error instanceof BatonError && REFUSALS.has(error.code))) throw error;
        return NEEDS_OPERATOR.test(error.message) ? "asked" : "refused";
      },
    );
    return (await this.#around.failures.tolerate(answer)) ?? "unknown";
  }

  /** Repeats a call that is safe to repeat until it is answered. */
  async #insist<Result extends object>(call: () => Promise<Result>): Promise<Result> {
    for (let tries = 1; ; tries += 1) {
      const answer = call();
      const result = await this.#around.failures.tolerate(answer);
      if (result !== undefined) return result;
      await answer.catch((error: unknown) => {
        if (error instanceof BatonError && LASTING.has(error.code)) throw error;
      });
      await this.#rest(tries);
    }
  }

  #rest(count: number): Promise<void> {
    const delayMs = this.#random() * Math.min(count * POLL_MS, POLL_MS_MAX);
    return sleep(delayMs, undefined, { signal: this.#around.signal });
  }
}

/** A retried step can run again under the same job id, so only the attempt tells its executions apart. */
function fenceOf({ id, attempt }: Job): string {
  return `${id} ${attempt}`;
}

/** @param tries of a retried run so far */
function roughLuck({ luck }: Round, tries: number): Round["luck"] {
  return tries < ROUGH_TRIES
    ? { ...luck, seed: luck.seed + tries, failureRate: FAILURE_RATE }
    : luck;
}
