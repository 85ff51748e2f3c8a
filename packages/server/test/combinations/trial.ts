/** Five jobs of one task with two features, and the laws that they must keep. */
import { once } from "node:events";
import { setImmediate as nextTurn } from "node:timers/promises";

import { Fatal, task, type HandlerContext, type JobFailure, type Task } from "@baton/sdk";
import { JOB_OPTIONS, type OptionTable } from "@baton/sdk/internal";
import type pg from "pg";

import { present } from "../engine/a-job.ts";
import {
  accountOf,
  FEATURES,
  HOPELESS,
  SURPLUS,
  UNLUCKY,
  type Call,
  type Feature,
} from "./features.ts";

const ITEMS = [0, 1, 2, 3, 4];
const ATTEMPTS = 3;

export class Trial {
  readonly name: string;
  readonly source: string;
  readonly names: readonly string[];
  readonly features: readonly Feature[];
  readonly calls: Call[] = [];
  /** The jobs in the database, as last read. */
  jobs: readonly { readonly id: string; readonly n: number; readonly state: string }[] = [];
  /** The jobs of its failure hook, and those that are not inserted yet. */
  hookJobs: Trial["jobs"] = [];
  /** The dead jobs that its failure hook was told of. */
  readonly #told = new Set<string>();
  startMs = Date.now();
  /** Makes dead jobs for a redrive. */
  isFatal = false;

  constructor(source: string, names: readonly string[]) {
    this.name = [source, ...names].join("-");
    this.source = source;
    this.names = names;
    this.features = names.map((name) => present(FEATURES[name]));
  }

  get<Name extends keyof Feature>(name: Name): Feature[Name] | undefined {
    return this.features.map((one) => one[name]).find((value) => value !== undefined);
  }

  get #isBytes() {
    return this.names.includes("inputContentType");
  }

  input(n: number): unknown {
    const input = { n, account: accountOf(n), padding: this.get("padding") };
    return this.#isBytes ? Buffer.from(JSON.stringify(input)) : input;
  }

  /** @param n or a template of it */
  options(n: number | string): object {
    const names = [...this.names, ...this.features.flatMap(({ beside }) => beside ?? [])].filter(
      (name) => name in JOB_OPTIONS,
    );
    const options = Object.fromEntries(
      names.map((name) => [name, FEATURES[name]?.value?.(`${this.name} ${n}`, this.startMs)]),
    );
    return this.#isBytes
      ? { ...options, tags: ["own", `account:${accountOf(Number(n))}`] }
      : options;
  }

  /** By docs/job-reference.md#what-does-not-combine. */
  get mustBeRefused(): boolean {
    const table: OptionTable = JOB_OPTIONS;
    const used = Object.keys(this.options(0));
    const { source } = this;
    return (
      used.some((name) => table[name]?.excludes?.some((other) => used.includes(other))) ||
      ((source === "schedule" || source === "step") &&
        used.some((name) => !table[name]?.places?.includes(source))) ||
      (source === "event" && (this.#isBytes || used.includes("fillSecrets"))) ||
      (this.names.includes("ordered") && used.includes("debounce"))
    );
  }

  #uses(what: Feature["uses"]): boolean {
    return this.features.some(({ uses }) => uses === what);
  }

  /** @param pool of the application's database */
  task(worker: string, pool: pg.Pool): Task {
    const key = this.#isBytes ? "${tags.account}" : "${input.account}";
    const limits = this.features.flatMap(({ limit }, index) =>
      limit ? { name: `${this.name}-${index}`, key, ...limit } : [],
    );
    const onFailure = this.#uses("onFailure")
      ? ({ jobId }: JobFailure) => this.#told.add(jobId)
      : undefined;
    const common = {
      name: this.name,
      limits,
      maxAttempts: ATTEMPTS,
      retry: { baseMs: 1 },
      onFailure,
    };
    const batch = this.get("batch");
    if (batch === undefined)
      return task({
        ...common,
        run: async (input: unknown, ctx) =>
          this.#end(present((await this.#begin(worker, pool, [{ input, ctx }]))[0])),
      });
    return task({
      ...common,
      batch,
      run: async (items) => {
        const begun = items.map((item) => ({ input: item.input, ctx: item }));
        for (const [index, call] of (await this.#begin(worker, pool, begun)).entries()) {
          const item = present(items[index]);
          await Promise.try(() => this.#end(call)).then(() => item.succeed(null), item.fail);
        }
      },
    });
  }

  async #begin(
    worker: string,
    pool: pg.Pool,
    items: readonly { input: unknown; ctx: HandlerContext }[],
  ) {
    if (this.isFatal) throw new Fatal("for a redrive");
    const calls = items.map(({ input, ctx: { job } }) => {
      const { n } =
        input instanceof Uint8Array ? JSON.parse(Buffer.from(input).toString()) : Object(input);
      const rivalCount = this.calls.filter(
        (one) => one.end === undefined && accountOf(one.n) === accountOf(n),
      ).length;
      const call: Call = {
        n,
        job,
        input,
        worker,
        atMs: Date.now(),
        batchSize: items.length,
        rivalCount,
      };
      this.calls.push(call);
      return call;
    });
    const signals = items.map(({ ctx }) => ctx.signal);
    const hanging = signals[calls.findIndex((call) => this.#troubleOf(call) === "hangs")];
    try {
      for (const [index, call] of calls.entries())
        await this.#remember(call, present(items[index]).ctx, pool);
      await (hanging?.aborted === false ? once(hanging, "abort") : nextTurn());
      if (hanging === undefined) return calls;
    } catch (error) {
      // A slow machine can use up an attempt's timeout. Any other error leaves the calls without an end, which breaks a law.
      if (!signals.some(({ aborted }) => aborted)) throw error;
    }
    for (const call of calls) call.end = "aborted";
    throw new Error("aborted");
  }

  async #remember(call: Call, ctx: HandlerContext, pool: pg.Pool): Promise<void> {
    const { attempt } = call.job;
    if (this.#uses("usage")) ctx.reportUsage(16);
    if (this.#uses("transaction")) call.booked = await ctx.transaction("book", pool, () => attempt);
    if (!this.#uses("checkpoint")) return;
    call.resumed = await ctx.loadCheckpoint();
    await ctx.saveCheckpoint(attempt);
    call.hasSaved = true;
  }

  #end(call: Call): void {
    call.end = this.#troubleOf(call) ? "thrown" : "paid";
    if (call.end === "thrown") throw new Error("declined");
  }

  #troubleOf(call: Call): Feature["trouble"] {
    if (call.n === HOPELESS && this.get("attempts") !== undefined) return "throws";
    return call === this.calls.find(({ n }) => n === UNLUCKY) ? this.get("trouble") : undefined;
  }

  /** The item that a full limit keeps from running. Steps, ticks and redrives wait instead, and an outbox retries a refusal. */
  get victim(): number | undefined {
    if (["schedule", "step", "redrive"].includes(this.source)) return undefined;
    if (this.names.includes("refuse")) return this.source === "outbox" ? undefined : SURPLUS;
    if (this.names.includes("drop")) return SURPLUS;
    return this.names.includes("replace") ? UNLUCKY : undefined;
  }

  /** @param waited the items that have waited for two hours @returns the laws that are broken */
  judge(waited: readonly number[]): readonly string[] {
    const attempts = Math.min(...this.features.map((one) => one.attempts ?? ATTEMPTS));
    const broken = this.names.filter((name) => FEATURES[name]?.holds?.(this) === false);
    for (const n of ITEMS) {
      const ends = this.calls.filter((call) => call.n === n).map(({ end }) => end);
      const count = (end: Call["end"]) => ends.filter((one) => one === end).length;
      const jobs = this.jobs.filter((job) => job.n === n);
      // A redrive lifts both timeouts.
      const isExpired =
        this.get("expires") === true &&
        waited.includes(n) &&
        (this.source !== "redrive" || n === 4);
      const isOut = isExpired || n === this.victim;
      const dead = jobs.filter(({ state }) => state === "dead");
      const deathCount = dead.length + Number(this.source === "redrive" && n !== 4);
      const hooks = this.hookJobs.filter((job) => job.n === n);
      const laws = {
        "is paid at most once": count("paid") <= 1,
        "has succeeded if and only if it is paid":
          jobs.filter(({ state }) => state === "succeeded").length === count("paid"),
        "is paid unless its attempts are used up":
          isOut || count("paid") === 1 || ends.length >= attempts,
        "gets no more attempts than allowed":
          count("thrown") <= attempts + (this.get("excuses") ?? 0),
        "does not start after its timeout, or over its limit": !isOut || ends.length === 0,
        "has ended each of its attempts": !ends.includes(undefined),
        "gets one successful failure hook for each death": this.#uses("onFailure")
          ? hooks.length === deathCount &&
            hooks.every(({ state }) => state === "succeeded") &&
            dead.every(({ id }) => this.#told.has(id))
          : hooks.length === 0,
      };
      for (const [law, holds] of Object.entries(laws)) if (!holds) broken.push(`item ${n} ${law}`);
    }
    return broken;
  }

  toString(): string {
    const calls = this.calls.map(({ n, end }) => `${n} ${end}`).join(", ");
    return `${this.name} (calls: ${calls}; jobs: ${this.jobs.map(({ n, state }) => `${n} ${state}`).join(", ")})`;
  }
}
