/** The workers of one plan, and which versions the manual allows to be in force at each time. It asks Baton for nothing. */
import { codeOf, LONG_GRACE_MS, type Plan } from "./plans.ts";
import type { Code, Effect } from "./shop.ts";

export interface Place {
  readonly address: string;
  readonly namespace: string;
}

/** @param age of the version, from 0 @returns drains the worker */
export type Start = (
  place: Place,
  code: Code,
  book: (effect: Effect) => void,
  age: number,
) => Promise<() => Promise<unknown>>;

export interface Member {
  readonly age: number;
  readonly startedAtMs: number;
}

export interface Booked extends Effect {
  readonly worker: Member;
}

/** It lasts until the next one begins. */
interface Phase {
  readonly fromMs: number;
  readonly ages: readonly number[];
  /** An operator's choice can put older code in force than that of a running worker. */
  readonly hasChoice: boolean;
}

export class Fleet {
  readonly effects: Booked[] = [];
  /** The versions that have run, the oldest first. */
  readonly known: number[] = [];
  chosen: number | undefined;
  readonly #plan: Plan;
  readonly #start: (age: number, book: (effect: Effect) => void) => ReturnType<Start>;
  readonly #drains = new Map<Member, () => Promise<unknown>>();
  readonly #phases: Phase[] = [];
  #startedLast: readonly number[] = [];

  constructor(plan: Plan, start: Start, addresses: readonly string[], namespace: string) {
    let count = 0;
    this.#plan = plan;
    this.#start = (age, book) => {
      const address = addresses[(count += 1) % addresses.length] ?? "";
      return start({ address, namespace }, codeOf(plan, age), book, age);
    };
  }

  /** Those of the newest code first. */
  get members(): readonly Member[] {
    return [...this.#drains.keys()].sort((one, other) => this.#compare(other.age, one.age));
  }

  /** The version that must come into force. */
  get current(): number {
    return this.chosen ?? this.members[0]?.age ?? 0;
  }

  async start(ages: readonly number[]): Promise<void> {
    const startOne = async (age: number) => {
      const worker = { age, startedAtMs: Date.now() };
      if (!this.known.includes(age)) this.known.push(age);
      const drain = await this.#start(age, (effect) => this.effects.push({ ...effect, worker }));
      this.#drains.set(worker, drain);
    };
    this.#startedLast = ages;
    // Without versions, the newer code is the one that first connects later.
    if (!this.#plan.hasVersions && ages.every((age) => !this.known.includes(age)))
      for (const age of ages) await startOne(age);
    else await everyOne(ages.map(startOne));
  }

  async drain(isMeant: (member: Member) => boolean): Promise<void> {
    const leaving = [...this.#drains].filter(([member]) => isMeant(member));
    for (const [member] of leaving) this.#drains.delete(member);
    await everyOne(leaving.map(([, drain]) => drain()));
  }

  /** Whether the version in force must stay so while this worker restarts. */
  outlastsRestartOf({ age }: Member): boolean {
    if (this.chosen !== undefined || age !== this.current) return true;
    if (this.members.filter((one) => one.age === age).length > 1) return true;
    const { restartGraceMs } = codeOf(this.#plan, age).worker;
    return restartGraceMs === LONG_GRACE_MS && this.#startedLast.every((own) => own === age);
  }

  /** From now on, the running versions and these can be in force as well. */
  beginChange(ages: readonly number[], hasChoice = false): void {
    const before = this.#phases.at(-1);
    this.#phases.push({
      fromMs: Date.now(),
      ages: [...(before?.ages ?? []), ...this.members.map(({ age }) => age), ...ages],
      hasChoice: hasChoice || before?.hasChoice === true,
    });
  }

  /** From now on, only the current version can be in force. */
  endChange(): void {
    const hasChoice = this.chosen !== undefined;
    this.#phases.push({ fromMs: Date.now(), ages: [this.current], hasChoice });
  }

  /** The versions under which a worker can have leased a job that was submitted at `fromMs`, and started at `toMs`. */
  possibleCodes(worker: Member, fromMs: number, toMs: number): readonly Code[] {
    const earliestMs = Math.max(fromMs, worker.startedAtMs);
    const ages = this.#phases
      .filter(
        (one, at) => one.fromMs <= toMs && (this.#phases[at + 1]?.fromMs ?? toMs) >= earliestMs,
      )
      .flatMap((one) =>
        one.ages.filter((age) => one.hasChoice || this.#compare(age, worker.age) >= 0),
      );
    return [...new Set(ages)].map((age) => codeOf(this.#plan, age));
  }

  /** Positive if the first version is the newer one. */
  #compare(one: number, other: number): number {
    return this.#plan.hasVersions
      ? one - other
      : this.known.indexOf(one) - this.known.indexOf(other);
  }
}

/** Unlike `Promise.all`, it leaves nothing under way when it throws, so the clean-up finds every worker. */
export async function everyOne(promises: readonly Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(promises);
  await Promise.all(promises);
}
