/** The server's side of docs/protocol.md for one run, in memory and on a clock that only tests move. */
import { StepRecord, type CheckpointAck, type NewStepRecord } from "../../gen/baton/v1/function.ts";
import { parseTrusted } from "../../jobs/from-wire.ts";
import { planCompensations, type PlanRequest } from "../../portable/plan-compensations.ts";
import { wireError } from "../../worker/job-error.ts";
import { isFinal, SECOND_STOP, STOP } from "../core/fold-record.ts";
import { History } from "../core/history.ts";
import { isOutgoing } from "../core/step.ts";
import { MemoryPermits } from "./memory-permits.ts";

interface Request {
  readonly input?: unknown;
  readonly payload?: unknown;
  readonly wait?: { readonly forMs?: number; readonly until?: string };
  readonly approval?: { readonly timeoutMs?: number };
}

/** Runs the mock of a task, a workflow or another run. @returns the fields of the step's final record */
export type Callee = (
  step: StepRecord,
  input: unknown,
  key: string,
) => Promise<Partial<StepRecord>>;

export class MemoryHistory {
  nowMs: number;
  history = new History();
  readonly published = new Map<string, Buffer | undefined>();
  /** Resolves each ask, by the arrival number of its message. An undefined reply means that no reply will come. */
  readonly #replies = new Map<number | undefined, (reply: Buffer | undefined) => void>();
  #records: StepRecord[] = [];
  /** For the signals of app events, by arrival number: checks whether the event's key still matches the run. */
  readonly #keyChecks = new Map<number | undefined, (() => boolean) | undefined>();
  #signals: { name: string; payload: Buffer; arrival?: number | undefined }[] = [];
  #signalCount = 0;
  #permits = new MemoryPermits();
  readonly #call: Callee;

  constructor(nowMs: number, call: Callee) {
    this.nowMs = nowMs;
    this.#call = call;
  }

  get revision(): number {
    return this.#records.length;
  }

  get waits(): readonly StepRecord[] {
    return [...this.history.steps.values()].filter(({ state }) => state === "waiting");
  }

  get nextDueMs(): number {
    return Math.min(...this.waits.map((wait) => this.#dueOf(wait)));
  }

  async checkpoint(
    known: number,
    sent: readonly NewStepRecord[],
    planRequest?: PlanRequest,
  ): Promise<CheckpointAck> {
    await Promise.all(sent.filter((one) => !this.#takePermits(one)).map((one) => this.#take(one)));
    this.endReadyWaits();
    const flags = { isStale: false, isHeld: false, hasMore: false };
    const records = this.#records.slice(known);
    const plan = planRequest ? planCompensations(this.history.steps, planRequest) : [];
    return { jobId: "", attempt: 1, ...flags, revision: this.revision, records, plan };
  }

  append(fields: Partial<StepRecord> & Pick<StepRecord, "name">): void {
    if (isFinal(this.history.steps.get(fields.name))) return;
    const record = StepRecord.fromPartial({
      ...fields,
      number: this.revision + 1,
      atMs: this.nowMs,
    });
    this.#records.push(record);
    this.history.add(record);
    const kind = record.state === "succeeded" ? record.kind : undefined;
    if (kind === "publish") this.published.set(record.target, record.output);
    if (kind === "reply") this.#replies.get(record.arrival)?.(record.output);
    if (isFinal(record)) this.#permits.release(record.name);
  }

  signal(name: string, payload: Buffer, hasKey?: () => boolean): void {
    this.#signals.push({ name, payload, arrival: (this.#signalCount += 1) });
    this.#keyChecks.set(this.#signalCount, hasKey);
    this.endReadyWaits();
  }

  /** @returns its reply; undefined if it gets none */
  message(name: string, payload: Buffer): Promise<Buffer | undefined> {
    this.signal(name, payload);
    return new Promise((resolve) => void this.#replies.set(this.#signalCount, resolve));
  }

  /** Ends the asks whose messages were read, without a reply. @param isAll also the asks whose messages are unread */
  endAsks(isAll: boolean): void {
    for (const [arrival, end] of this.#replies)
      if (isAll || !this.#signals.some((one) => one.arrival === arrival)) end(undefined);
  }

  stop(code: string, message: string): void {
    const name = this.history.steps.has(STOP) ? SECOND_STOP : STOP;
    this.append({ name, kind: "stop", state: "succeeded", error: wireError(code, message) });
  }

  /** Begins the next generation. @param unread the waits whose signals go back to the buffer */
  beginAgain(unread: readonly string[]): void {
    for (const step of unread) {
      const { target: name = "", output: payload, arrival } = this.history.steps.get(step) ?? {};
      if (payload !== undefined) this.#signals.push({ name, payload, arrival });
    }
    this.endAsks(false);
    [this.#records, this.history] = [[], new History()];
    this.#permits = new MemoryPermits();
  }

  endReadyWaits(): void {
    for (const { name, kind, attempts } of this.waits)
      if (this.#permits.allows(name)) this.append({ name, kind, attempts, state: "due" });
    const signals = this.#signals.toSorted((a, b) => (a.arrival ?? 0) - (b.arrival ?? 0));
    this.#signals = signals.filter(({ name, payload: output, arrival }) => {
      if (this.#keyChecks.get(arrival)?.() === false) return true;
      const wait = this.waits.find(({ kind, target }) => kind === "signal" && target === name);
      if (wait !== undefined) this.append({ ...wait, state: "succeeded", output, arrival });
      return wait === undefined;
    });
    for (const wait of this.waits.filter((one) => this.#dueOf(one) <= this.nowMs)) {
      const { name, kind, attempts } = wait;
      const error = wireError("signal_timed_out", `Timed out waiting for ${name}.`);
      if (kind === "step") this.append({ name, kind, attempts, state: "due" });
      else if (kind === "sleep") this.append({ name, kind, state: "succeeded" });
      else this.append({ name, kind, state: "failed", error });
    }
  }

  /** @returns whether the record was about permits */
  #takePermits({ record, limits, release }: NewStepRecord): boolean {
    if (record === undefined) return false;
    if (release !== undefined) this.#permits.release(record.name);
    if (limits === undefined) return release !== undefined;
    this.#permits.ask(record.name, limits);
    const started = { state: "running", attempts: record.attempts + 1 };
    this.append({
      ...record,
      ...(this.#permits.allows(record.name) ? started : { waitsFor: "a limit" }),
    });
    return true;
  }

  #dueOf({ number }: StepRecord): number {
    return this.#records[number - 1]?.dueMs ?? Infinity;
  }

  async #take({ record, request, returned, idempotencyKey = "" }: NewStepRecord): Promise<void> {
    this.#signals.push(...returned);
    if (record === undefined) return;
    if (request === undefined) return this.append(record);
    const {
      payload = null,
      input = payload,
      wait,
      approval,
    } = parseTrusted<Request>(request, "request");
    // The backoff after a failed attempt takes no time.
    const forMs = record.error === undefined ? (wait?.forMs ?? approval?.timeoutMs) : 0;
    const untilMs = wait?.until === undefined ? undefined : Date.parse(wait.until);
    const dueMs = record.dueMs ?? (forMs === undefined ? untilMs : this.nowMs + forMs);
    this.append({ ...record, dueMs });
    if (record.kind === "task" || record.kind === "workflow" || isOutgoing(record.kind))
      this.append({ ...record, ...(await this.#call(record, input, idempotencyKey)) });
  }
}
