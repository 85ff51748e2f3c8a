/** The tasks and events of the model, and the jobs that a seed gives them. */
import assert from "node:assert/strict";

import type { Act } from "./trace.ts";

export interface JobInput {
  readonly scenario: string;
  readonly key: string;
  readonly otherKey: string;
  /** `fatal` and `throw` last until a redrive; other failures happen once. */
  readonly act: Act;
  readonly durationMs: number;
}

/** What a task declares. */
export interface Shape {
  readonly name: string;
  readonly orderedBy: readonly ("key" | "otherKey")[];
  readonly whenDead?: "skip";
  readonly batchBy?: "key" | "scenario";
  /** For each scenario. */
  readonly limit?: { readonly count: number; readonly counts: "items" | "batches" };
}

export const BATCH_SIZE = 4;
/** Of a worker that the driver deploys. */
export const DEPLOYED_SLOTS = 2;

export const SHAPES: readonly Shape[] = [
  { name: "torture-block", orderedBy: ["key"] },
  { name: "torture-batch", orderedBy: [], batchBy: "key" },
  { name: "torture-two-keys", orderedBy: ["key", "otherKey"] },
  { name: "torture-items", orderedBy: [], batchBy: "key", limit: { count: 5, counts: "items" } },
  { name: "torture-skip", orderedBy: ["key"], whenDead: "skip" },
  { name: "torture-calls", orderedBy: [], batchBy: "key", limit: { count: 2, counts: "batches" } },
  { name: "torture-ordered-batch", orderedBy: ["key"], batchBy: "scenario" },
];

/** Takes every `posted` event. */
export const FEED: Shape = { name: "torture-feed", orderedBy: ["key"] };
/** Takes the `posted` events that pass the filter. */
export const AUDIT_TASK = "torture-audit";
export const FILTER = "payload.total > 0";
/** Started and replaced by `opened`, and cancelled by `closed`. It returns the numbers of its `noted` events. */
export const BOOKING = "torture-booking";
export const NOTES = [1, 2, 3];
export const EVENTS = {
  posted: "torture.posted",
  opened: "torture.opened",
  noted: "torture.noted",
  closed: "torture.closed",
} as const;

export interface PlannedJob {
  readonly input: JobInput;
  /** What the driver does if it is dead. */
  readonly repair: "skip" | "redrive" | "requeue";
}

export function pick<const Item>(random: () => number, items: readonly Item[]): Item {
  const item = items[Math.floor(random() * items.length)];
  assert(item !== undefined, "there is an item to pick");
  return item;
}

export function planJob(random: () => number, scenario: string): PlannedJob {
  const failure = pick(random, ["fail", "fatal", "snooze", "omit", "conflict", "throw", "throw"]);
  return {
    input: {
      scenario,
      key: `${scenario}-${pick(random, ["a", "a", "b", "c"])}`,
      otherKey: `${scenario}-${pick(random, ["x", "y", "z"])}`,
      act: random() < 0.4 ? failure : "succeed",
      durationMs: pick(random, [0, 5, 20, 60]),
    },
    repair: pick(random, ["skip", "redrive", "requeue"]),
  };
}

export function sharesOrder({ orderedBy }: Shape, one: JobInput, other: JobInput): boolean {
  return orderedBy.some((field) => one[field] === other[field]);
}

export function blocksWhenDead({ orderedBy, whenDead }: Shape): boolean {
  return orderedBy.length > 0 && whenDead !== "skip";
}
