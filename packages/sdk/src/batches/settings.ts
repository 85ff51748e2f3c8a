import type { Durations } from "../time/duration.ts";

export interface BatchSettings extends Durations<"wait"> {
  /** The most items in a batch, from 1 to 1,000. */
  readonly size: number;
  /** How long a job may wait for its batch to fill, up to an hour. @default 0 */
  readonly waitMs?: number | undefined;
  /** A template such as `${input.tenant}`. Only jobs with the same value share a batch. */
  readonly key?: string | undefined;
}
