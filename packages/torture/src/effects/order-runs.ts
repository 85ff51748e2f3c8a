/** Signals, cancels and retries generated functions through the public API while processes fail, and lets the bank audit each end. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Run } from "@baton/sdk";
import { z } from "zod";

import type { ModelRunsOptions } from "../model-runs.ts";
import { randomOf } from "../random.ts";
import { BankFile, orderFunction } from "./bank-files.ts";
import {
  audit,
  auditAnswers,
  decideAtPause,
  decideByBooks,
  type Answers,
  type EndedOrder,
} from "./bank.ts";
import { generatePlan, type Draw } from "./order-plan.ts";

const POLL_MS = 250;
const ROUNDS_MAX = 3;
const BELIEFS = z.object({
  paid: z.array(z.string()),
  unpaid: z.array(z.string()),
  read: z.record(z.string(), z.array(z.unknown())),
});

export async function driveOrders(
  options: ModelRunsOptions,
): Promise<{ readonly violations: readonly string[]; readonly runCount: number }> {
  const { concurrency, hasMore, signal } = options;
  const violations: string[] = [];
  let runCount = 0;
  const driveAll = async (): Promise<void> => {
    while (hasMore(runCount) && !signal.aborted) {
      const number = runCount++;
      const order = new Order(options, number);
      const faults = await order
        .drive()
        .catch((error: unknown) => [signal.aborted ? "it has not ended" : String(error)]);
      violations.push(
        ...faults.map((fault) => `generated function ${number} (${order.id}): ${fault}`),
      );
    }
  };
  await Promise.all(Array.from({ length: concurrency }, driveAll));
  return { violations, runCount };
}

class Order {
  id = "";
  readonly #options: ModelRunsOptions;
  readonly #name: string;
  readonly #draw: Draw;
  readonly #hasMessages: boolean;
  /** Acknowledged signals, by run and name. */
  readonly #sent = new Map<string, number>();

  constructor(options: ModelRunsOptions, number: number) {
    const random = randomOf(options.seed, number, 2);
    this.#options = options;
    this.#hasMessages = number % 2 === 1;
    this.#name = `${options.tag}-order-${number}`;
    this.#draw = (count) => Math.floor(random() * count);
  }

  async drive(): Promise<readonly string[]> {
    const { client, directory, failures } = this.#options;
    const order = this.#name;
    const bank = new BankFile(directory, order);
    const plan = generatePlan(this.#draw, this.#hasMessages);
    const made = orderFunction(directory);
    bank.setOutage(true);
    ({ id: this.id } = await this.#insist(() =>
      client.runs.start(made, { order, plan }, { idempotencyKey: order }),
    ));
    for (let round = 1; ; round += 1) {
      const runs = await this.#untilEnd(round === 1 ? this.#draw(10) : Infinity);
      const ended = runs.map(endedOrder);
      const faults = audit(bank.entries(), ended);
      if (this.#hasMessages)
        faults.push(...(await auditAnswers(ended[0]?.beliefs, this.#answers())));
      if (faults.length > 0 || runs[0]?.state === "succeeded" || round === ROUNDS_MAX)
        return faults;
      // Its retry is refused until an operator has decided about that step.
      if (runs[0]?.unresolved.some(({ advice }) => advice?.startsWith("byKey has run"))) return [];
      bank.setOutage(false);
      bank.book({ kind: "retried" });
      const retrying = client.runs
        .planRetry(this.id)
        .then(({ steps }) =>
          client.runs.retry(this.id, { decisions: decideByBooks(bank.entries(), steps, "keep") }),
        );
      if (await failures.tolerate(retrying.then(() => true))) continue;
      // A retry without a response can still take effect during an audit.
      await this.#untilEnd(Infinity);
      return [];
    }
  }

  /** @param cancelFrom the first of two polls that cancel the run @returns the run and its descendants */
  async #untilEnd(cancelFrom: number): Promise<readonly Run[]> {
    const { client, failures, signal } = this.#options;
    for (let poll = 0; ; poll += 1) {
      await sleep(POLL_MS, undefined, { signal });
      const runs = await this.#tree(this.id);
      if (runs.every(({ state }) => state !== "running")) return runs;
      if (poll === cancelFrom || poll === cancelFrom + 1)
        await failures.tolerate(client.runs.cancel(this.id));
      for (const run of runs) await failures.tolerate(this.#answer(run));
    }
  }

  async #tree(id: string): Promise<readonly Run[]> {
    const run = await this.#insist(() => this.#options.client.runs.get(id));
    if (run.pause !== undefined) await this.#answerPause(id, run.pause.reason ?? "");
    const children = run.steps.flatMap(({ childId }) => (childId ? this.#tree(childId) : []));
    return [run, ...(await Promise.all(children)).flat()];
  }

  /** The code never changes here, so only a repair can make a run pause: Baton then asks about a step whose result was kept. */
  async #answerPause(id: string, reason: string): Promise<void> {
    const { client, failures } = this.#options;
    const [, step, repairCount] = /--happened '?([^']+)'? --repair-count (\d+)$/.exec(reason) ?? [];
    if (step === undefined || repairCount === "0")
      throw new Error(`paused without a cause: ${reason}`);
    const decisions = [decideAtPause(step, reason.includes("--again"))];
    await failures.tolerate(client.runs.retry(id, { decisions, repairCount: Number(repairCount) }));
  }

  async #answer({ id, steps }: Run): Promise<void> {
    const { runs } = this.#options.client;
    for (const { kind, name, signal } of steps.filter(({ state }) => state === "running")) {
      if (kind === "approval") await runs.approve(id, name);
      else if (signal !== undefined) {
        const payload = (this.#sent.get(`${id} ${signal}`) ?? 0) + 1;
        const message = { name: signal, payload, id: `${signal} ${payload}` };
        await (this.#hasMessages ? runs.send(id, message) : runs.signal(id, message));
        this.#sent.set(`${id} ${signal}`, payload);
      }
    }
  }

  #answers(): Answers {
    const run = this.#options.client.runs.handle(this.id);
    return {
      reply: (name, payload) =>
        this.#insist(() => run.ask({ name, payload, id: `${name} ${String(payload)}` })),
      published: (name) => this.#insist(async () => (await run.state(name)) ?? 0),
    };
  }

  /** Repeats a call until it succeeds, or the time is up. */
  async #insist<Result>(call: () => Promise<Result>): Promise<Result> {
    const { failures, signal } = this.#options;
    for (;;) {
      const result = await failures.tolerate(call());
      if (result !== undefined) return result;
      await sleep(POLL_MS, undefined, { signal });
    }
  }
}

function endedOrder({ id, generation, state, error, output, unresolved }: Run): EndedOrder {
  return {
    ...{ id, generation, state, errorCode: error?.code, isCutShort: false },
    beliefs: state === "succeeded" ? BELIEFS.parse(output) : undefined,
    unresolvedKeys: unresolved.map(({ idempotencyKey }) => idempotencyKey),
  };
}
