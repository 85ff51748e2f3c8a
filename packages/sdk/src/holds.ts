/** The part of the client that is about holds: what is paused, and why something does not go on. */
import type * as wire from "./gen/baton/v1/hold.ts";
import { toHold } from "./from-wire.ts";
import type { Calls } from "./services.ts";
import type { Hold } from "./views.ts";

/** What can be paused. */
export type PausableKind =
  | "namespace"
  | "queue"
  | "task"
  | "workflow"
  | "run"
  | "schedule"
  | "worker"
  | "key";

/** Something that starts nothing new until it is resumed. */
export interface Pause {
  /** A {@link PausableKind}; later servers may know more. */
  readonly kind: string;
  /** Of a run its id, of a worker its id or its name, of a key of a limit `<limit>=<value>`. */
  readonly name: string;
  readonly at: Date | undefined;
  readonly by: string;
  readonly reason: string | undefined;
  /** When it resumes by itself. */
  readonly until: Date | undefined;
  /** Of a worker: it ends when it has finished what it runs. */
  readonly thenStops: boolean;
}

export interface PauseOptions {
  readonly reason?: string | undefined;
  /** When it resumes by itself. Not for runs. */
  readonly until?: Date | undefined;
  /** Only for a worker: it ends when it has finished what it runs. @default false */
  readonly thenStops?: boolean | undefined;
}

/** Pauses and resumes anything. Running jobs continue. */
export interface Holds {
  /** Everything that is paused, the latest first. */
  list(): Promise<readonly Pause[]>;
  /** @throws BatonError when there is no such thing; a queue is created */
  pause(kind: PausableKind, name: string, options?: PauseOptions): Promise<Pause>;
  /** @throws BatonError not_paused */
  resume(kind: PausableKind, name: string): Promise<void>;
}

export type ExplainedKind = "job" | "run" | "queue";

/** Why something does not go on, and when it will. */
export interface Explanation {
  readonly kind: string;
  /** Of a job or a run its id. */
  readonly name: string;
  /** One sentence. */
  readonly summary: string;
  /** All wait reasons. */
  readonly holds: readonly Hold[];
  /** Jobs that wait in the queue, or that start before the job. */
  readonly waitingCount: number | undefined;
  /** When the job starts, or when nothing waits in the queue any more. Absent: it does not wait. */
  readonly forecast: Forecast | undefined;
  /** Jobs of the queue that started lately, and that came to it. */
  readonly startedPerSecond: number | undefined;
  readonly arrivedPerSecond: number | undefined;
}

/** From the pace of the last minutes. It holds as long as nothing changes. */
export interface Forecast {
  /** Absent: not known. */
  readonly at: Date | undefined;
  /** The range in which that is with a probability of 95 %. */
  readonly earliestAt: Date | undefined;
  readonly latestAt: Date | undefined;
  /** Why it is not known; "" when it is. */
  readonly reason: string;
}

export function makeHolds({ services: { holds }, ask }: Calls): Holds {
  return {
    list: async () => (await ask(holds.list, {})).pauses.map(toPause),
    pause: async (kind, name, { reason = "", until, thenStops = false } = {}) =>
      toPause(await ask(holds.pause, { kind, name, reason, until, thenStops })),
    resume: async (kind, name) => void (await ask(holds.resume, { kind, name })),
  };
}

export function toExplanation({ holds, forecast, ...explanation }: wire.Explanation): Explanation {
  return {
    ...explanation,
    holds: holds.map(toHold),
    waitingCount: explanation.waitingCount,
    forecast: forecast && {
      ...forecast,
      at: forecast.at,
      earliestAt: forecast.earliestAt,
      latestAt: forecast.latestAt,
    },
    startedPerSecond: explanation.startedPerSecond,
    arrivedPerSecond: explanation.arrivedPerSecond,
  };
}

function toPause({ reason, ...pause }: wire.Pause): Pause {
  return { ...pause, at: pause.at, until: pause.until, reason: reason === "" ? undefined : reason };
}
