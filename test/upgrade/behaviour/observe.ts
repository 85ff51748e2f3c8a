/** Runs generated programs on a real server, with a deployment in the middle, and notes what their users see. */
import { createWorker } from "@baton/sdk";
import type * as Sdk from "@baton/sdk";

import { logger } from "../../../packages/server/test/values/a-site.ts";
import { WAIT_MS } from "../release.ts";
import { graphOf, jobOptionsOf, orderFunction, scrapeFunction, tasksOf } from "./application.ts";
import { Bank, type Effect } from "./bank.ts";
import { paymentsOf, type Program } from "./programs.ts";

export interface Observation {
  /** Also `paused`, and `stuck` for a run that has not ended in time. */
  readonly state: string;
  readonly code: string | undefined;
  readonly output: unknown;
  /** By payment. */
  readonly effects: Readonly<Record<string, readonly Effect[]>>;
  readonly keys: Readonly<Record<string, readonly string[]>>;
  /** Those of the payments that follow each other, in order. */
  readonly refunds: readonly string[];
  /** The SDK of a release has run it, at least until the deployment. */
  readonly hasOldSdk: boolean;
}

export interface Deployment {
  readonly address: string;
  /** Before the deployment, and after it. */
  readonly sdks: readonly [typeof Sdk, typeof Sdk];
  /** Called while no worker runs. */
  readonly upgrade?: () => Promise<void>;
}

type End = Pick<Observation, "state" | "code" | "output">;

const CONCURRENCY = 25;
/** Payments wait for each other, so each needs a slot. */
const SLOTS = 10 * CONCURRENCY;
/** A pause ends no wait. */
const POLL_MS = 5_000;

/** @returns an observation for each program */
export async function observe(
  programs: readonly Program[],
  { address, sdks, upgrade }: Deployment,
): Promise<Observation[]> {
  const bank = new Bank();
  const ids = new Map<string, Promise<string>>();
  const ends = new Map<string, End | undefined>();
  {
    await using site = await Site.open({ address, sdk: sdks[0], bank, ids }, programs);
    await forEach(programs, async (program) => {
      if (program.kind === "job" && program.body[0]?.kind === "deployment") return;
      ends.set(program.id, await site.settle(program, bank.event(`waits ${program.id}`).promise));
    });
    await site.stopWorkers();
    await forEach(programs, (program) => site.start(program));
  }
  await upgrade?.();
  await using site = await Site.open({ address, sdk: sdks[1], bank, ids }, programs);
  await forEach(programs, async (program) => {
    if (ends.get(program.id) !== undefined) return;
    await site.resume(program);
    ends.set(program.id, await site.settle(program));
  });
  return programs.map(({ id, body }) => {
    const payments = paymentsOf(body);
    const byPayment = <Item>(books: ReadonlyMap<string, Iterable<Item>>) =>
      Object.fromEntries(payments.map((one) => [one.id, [...(books.get(one.id) ?? [])]]));
    const inSequence = payments
      .filter(({ conduct, followsThrow }) => conduct === "works" && followsThrow !== true)
      .map((one) => one.id);
    return {
      ...(ends.get(id) ?? { state: "stuck", code: undefined, output: undefined }),
      ...{ effects: byPayment(bank.effects), keys: byPayment(bank.keys) },
      hasOldSdk: sdks[0].createWorker !== createWorker,
      refunds: bank.refunds.filter((one) => inSequence.includes(one)),
    };
  });
}

async function forEach(programs: readonly Program[], act: (one: Program) => Promise<unknown>) {
  const rest = programs.values();
  const work = async (): Promise<void> => {
    for (const program of rest) await act(program);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}

interface SiteOptions {
  readonly address: string;
  readonly sdk: typeof Sdk;
  readonly bank: Bank;
  /** Of the job or run of each program. */
  readonly ids: Map<string, Promise<string>>;
}

/** The client and the workers of one version of the application. */
class Site {
  readonly #ids: SiteOptions["ids"];
  readonly #client: Sdk.Client;
  readonly #workers: Sdk.Worker[];
  readonly #cancels: Promise<unknown>[] = [];

  static async open(options: SiteOptions, programs: readonly Program[]): Promise<Site> {
    const site = new Site(options, programs);
    await Promise.all(site.#workers.map((worker) => worker.start()));
    return site;
  }

  private constructor({ address, sdk, bank, ids }: SiteOptions, programs: readonly Program[]) {
    const client = sdk.createClient({ address, logger, timeoutMs: WAIT_MS });
    const kinds = new Map(programs.map(({ id, kind }) => [id, kind]));
    const cancel = async (program: string): Promise<unknown> => {
      const id = (await ids.get(program)) ?? "";
      return kinds.get(program) === "job" ? client.job(id).cancel() : client.runs.cancel(id);
    };
    const host = { sdk, bank, cancel: (one: string) => void this.#cancels.push(cancel(one)) };
    const common = { address, logger, leaseMs: WAIT_MS };
    const hasFunctions = programs.some(({ kind }) => kind === "function");
    const forms = [...new Set(programs.map(({ form }) => form))];
    const functions = {
      ...(hasFunctions && { workflows: forms.map((form) => orderFunction(host, form)) }),
      ...(forms.includes("pinned") && { codeVersion: "1" }),
    };
    this.#ids = ids;
    this.#client = client;
    this.#workers = [
      sdk.createWorker({ ...common, slots: SLOTS, tasks: tasksOf(host), ...functions }),
    ];
    if (hasFunctions)
      this.#workers.push(
        sdk.createWorker({ ...common, slots: 1, workflows: [scrapeFunction(host)] }),
      );
  }

  /** Starts a program once. @returns the id of its job or run */
  start(program: Program): Promise<string> {
    const id = this.#ids.get(program.id) ?? this.#submit(program).then((handle) => handle.id);
    this.#ids.set(program.id, id);
    return id;
  }

  async resume(program: Program): Promise<void> {
    if (program.kind === "job") return;
    await this.#client.runs.signal(await this.start(program), {
      name: "deployed",
      payload: "deployed",
    });
  }

  /** @param halted resolves when it waits for the deployment @returns undefined if it has not ended */
  async settle(program: Program, halted?: Promise<void>): Promise<End | undefined> {
    const id = await this.start(program);
    const controller = new AbortController();
    const isHalted = halted?.then(() => controller.abort());
    for (let waitedMs = 0; waitedMs < WAIT_MS && !controller.signal.aborted; waitedMs += POLL_MS) {
      const end = await Promise.race([
        this.#endOf(program, id, controller.signal),
        ...(isHalted === undefined ? [] : [isHalted]),
      ]);
      if (end !== undefined) return end;
    }
    return undefined;
  }

  async stopWorkers(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((worker) => worker.drain()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#cancels, ...this.#workers.map((worker) => worker.stop())]);
    this.#client.close();
  }

  #submit({ id: program, kind, form, body }: Program): Promise<{ readonly id: string }> {
    const { runs } = this.#client;
    const [payment] = paymentsOf(body);
    if (kind === "job" && payment !== undefined)
      return this.#client.enqueue("charge", { program, payment }, jobOptionsOf(payment));
    if (kind === "graph")
      return runs.start({ definition: { name: "graph", ...graphOf({ program, body }) } }, null);
    return runs.start(kind === "function" ? (form ?? "order") : "scrape", { program, body });
  }

  async #endOf({ kind }: Program, id: string, signal: AbortSignal): Promise<End | undefined> {
    const wait = { timeoutMs: POLL_MS, signal };
    if (kind === "job") {
      const job = this.#client.job(id);
      await job.result(wait).catch(() => undefined);
      const { state, error, result } = await job.get();
      const hasEnded = ["succeeded", "dead", "cancelled"].includes(state);
      return hasEnded ? { state, code: error?.code, output: result } : undefined;
    }
    const { runs } = this.#client;
    const run = await runs.wait(id, wait).catch(() => (signal.aborted ? undefined : runs.get(id)));
    if (run === undefined || (run.state === "running" && run.pause === undefined)) return undefined;
    const state = run.pause === undefined ? run.state : "paused";
    return { state, code: run.error?.code, output: run.output };
  }
}
