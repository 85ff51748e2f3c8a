/** The callers and the operator of the shop: the state that exists before a rollout, and the load during it. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { until } from "../until.ts";
import type { Fleet } from "./fleet.ts";
import { ACCOUNT_COUNT, keyOf, type Request, type Story } from "./laws.ts";

/** Only ends a hang. */
export const WAIT_MS = 60_000;
const ORDER_INTERVAL_MS = 100;
/** The load keeps up to this many jobs of each limited task unfinished. */
const BACKLOG_COUNT = 12;
/** With each order. It is more than a limit lets through, and keeps the load light where there is no limit. */
const REFILL_COUNTS = { export: 4, text: 1 };
/** The runs wake at different points of the rollout. */
const SLEEPS_MS = [2_000, 3_000, 4_000];
const PAUSED_KEY = "sync/account=frozen";

export class Business implements Story {
  readonly requests = new Map<string, Request>();
  pausedAtMs = Infinity;
  resumedAtMs = Infinity;
  /** From then on, the ledger must get every order, whatever is deployed later. */
  hasHadLedger = false;
  readonly #client: Client;
  readonly #fleet: Fleet;
  readonly #unsettled: number[] = [];
  #lastId = 0;
  #begunCount = 0;
  #placedCount = 0;
  #pausedRunId = "";

  constructor(client: Client, fleet: Fleet) {
    this.#client = client;
    this.#fleet = fleet;
  }

  /** Leaves sleeping runs, runs that wait for a signal, a history of ticks, and a paused schedule, task, key and run. */
  async makeHistory(): Promise<void> {
    const client = this.#client;
    // An SDK without manifests sends its schedules after its worker has started.
    await this.#untilBooked("invoice", 1);
    await client.schedules.pause("remind");
    this.pausedAtMs = Date.now();
    await client.holds.pause("task", "archive");
    await client.holds.pause("key", PAUSED_KEY);
    await this.#submit("archive", 2, { isPaused: true });
    for (let left = 2; left > 0; left -= 1) this.#unsettled.push(await this.#place());
    await this.#untilBooked("invoice", 2);
    for (const sleepMs of SLEEPS_MS) await this.#startRenewal(sleepMs);
    await this.#untilBooked("notice", SLEEPS_MS.length);
    // So that the run cannot end before its pause, however slow the machine is.
    await client.holds.pause("task", "function:renew");
    this.#pausedRunId = await this.#startRenewal(0, true);
    await client.holds.pause("run", this.#pausedRunId);
    await client.holds.resume("task", "function:renew");
  }

  async makeBacklog(): Promise<void> {
    for (const task of Object.keys(REFILL_COUNTS)) await this.#submit(task, BACKLOG_COUNT);
    for (let left = ACCOUNT_COUNT + 1; left > 0; left -= 1) await this.#settle(await this.#place());
  }

  /** Submits a job of the paused key, and one of another key after it. @returns the id of the second */
  async tryPausedKey(): Promise<number> {
    await this.#submit("sync", 1, { isPaused: true }, { account: "frozen" });
    await this.#submit("sync", 1, {}, { account: "open" });
    return this.#lastId;
  }

  async load(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const id = await this.#place();
      await this.#refill();
      await sleep(ORDER_INTERVAL_MS);
      await this.#settle(id);
    }
  }

  /** Makes a change meet a full backlog of exports, however fast the workers are. */
  async withHeldExports(change: () => Promise<void>): Promise<void> {
    await this.#client.holds.pause("task", "export");
    const firstId = this.#lastId + 1;
    await this.#submit("export", BACKLOG_COUNT / 2);
    await change();
    for (let id = firstId; id < firstId + BACKLOG_COUNT / 2; id += 1) this.#expect("export", id);
    await this.#client.holds.resume("task", "export");
  }

  /** Resolves when the load has placed an order that it began after the call. */
  async untilNextOrder(): Promise<void> {
    const id = this.#begunCount + 1;
    await until("an order", WAIT_MS, () => this.#placedCount >= id || undefined);
  }

  /** Ends the pauses and the waits. @throws BatonError not_paused if a deployment has lost a pause */
  async resume(): Promise<void> {
    const client = this.#client;
    const last = keyOf({ name: "sync", id: await this.tryPausedKey() });
    await until(last, WAIT_MS, () => this.#fleet.effects.find((one) => keyOf(one) === last));
    this.resumedAtMs = Date.now();
    await client.schedules.resume("remind");
    await client.holds.resume("task", "archive");
    await client.holds.resume("key", PAUSED_KEY);
    await client.holds.resume("run", this.#pausedRunId);
    for (const id of this.#unsettled) await this.#settle(id);
  }

  async #place(): Promise<number> {
    const id = (this.#begunCount += 1);
    const cents = 100 * id;
    for (const name of ["pay", "bill"]) this.#expect(name, id, { cents });
    this.#expect("ledger", id, { cents, isOptional: !this.hasHadLedger });
    await this.#client.emit("placed", { id, account: id % ACCOUNT_COUNT, euros: id, cents });
    this.#placedCount = id;
    return id;
  }

  async #settle(id: number): Promise<void> {
    await this.#client.emit("settled", { id, order: id });
  }

  async #refill(): Promise<void> {
    for (const [task, most] of Object.entries(REFILL_COUNTS)) {
      const submitted = [...this.requests.keys()].filter((key) => key.startsWith(`${task} `));
      const room = BACKLOG_COUNT - submitted.length + this.#countOf(task);
      await this.#submit(task, Math.min(room, most));
    }
  }

  async #submit(task: string, count: number, request: Partial<Request> = {}, input: object = {}) {
    const ids = Array.from({ length: count }, () => (this.#lastId += 1));
    for (const id of ids) this.#expect(task, id, request);
    if (count > 0)
      await this.#client.enqueueMany(ids.map((id) => ({ task, input: { id, ...input } })));
  }

  async #startRenewal(sleepMs: number, isPaused = false): Promise<string> {
    const id = (this.#lastId += 1);
    this.#expect("notice", id);
    this.#expect("renew", id, { sleepMs, isPaused });
    return (await this.#client.runs.start("renew", { id, term: sleepMs })).id;
  }

  #expect(name: string, id: number, request: Partial<Request> = {}): void {
    this.requests.set(keyOf({ name, id }), { atMs: Date.now(), ...request });
  }

  #countOf(name: string): number {
    return this.#fleet.effects.filter((one) => one.name === name).length;
  }

  async #untilBooked(name: string, count: number): Promise<void> {
    await until(`${count} of ${name}`, WAIT_MS, () => this.#countOf(name) >= count || undefined);
  }
}
