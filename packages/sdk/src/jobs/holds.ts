/** The client's methods for pauses, and for holds: the reasons why a job, a run or a queue waits. */
import { checkOptionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/hold.ts";
import type { Calls } from "../transport/services.ts";
import { toHold } from "./from-wire.ts";
import type { Hold } from "./views.ts";
import type { Moment } from "../time/instant.ts";
import { toDate } from "../time/time-options.ts";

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
export interface Pause extends View<wire.Pause, "reason"> {}

export interface PauseOptions {
  readonly reason?: string | undefined;
  /** When it resumes by itself. Not for runs. */
  readonly until?: Moment | undefined;
  /** Only for a worker: it ends when it has finished what it runs. @default false */
  readonly thenStops?: boolean | undefined;
}

/** Pauses and resumes anything. Running jobs continue. */
export interface Holds {
  /** Everything that is paused, the latest first. */
  list(): Promise<readonly Pause[]>;
  /** Pausing an unknown queue creates it. @throws BatonError if any other kind of resource is not found */
  pause(kind: PausableKind, name: string, options?: PauseOptions): Promise<Pause>;
  /** @throws BatonError not_paused */
  resume(kind: PausableKind, name: string): Promise<void>;
}

export type ExplainedKind = "job" | "run" | "queue";

/** Why a job, a run or a queue waits, and when it is expected to continue. */
export interface Explanation extends Omit<View<wire.Explanation>, "holds"> {
  /** All wait reasons. */
  readonly holds: readonly Hold[];
  /** When the job starts, or when nothing waits in the queue any more. Absent: it does not wait. */
  readonly forecast: Forecast | undefined;
}

/** An estimate from the throughput of the last minutes. It assumes that nothing changes. */
export interface Forecast extends View<wire.Forecast> {}

export function makeHolds({ services: { holds }, ask }: Calls): Holds {
  return {
    list: async () => (await ask(holds.list, {})).pauses.map(toPause),
    pause: async (kind, name, options = {}) => {
      checkOptionNames(options, ["reason", "until", "thenStops"], ["kind", "name", "by", "at"]);
      const { reason = "", thenStops = false } = options;
      const until = toDate("option until", options.until);
      return toPause(await ask(holds.pause, { kind, name, reason, until, thenStops }));
    },
    resume: async (kind, name) => void (await ask(holds.resume, { kind, name })),
  };
}

export function toExplanation(explanation: wire.Explanation): Explanation {
  return { ...toView(explanation), holds: explanation.holds.map(toHold) };
}

function toPause(pause: wire.Pause): Pause {
  return toView(pause, "reason");
}
