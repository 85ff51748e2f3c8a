/** What a step does, in a few words. */
import type { RunStep } from "../gen/api.ts";
import { numberText } from "../parts/count-text.ts";

/** Words for kinds and actions of steps. A newer server may know more of them. */
const KINDS: Readonly<Record<string, string>> = {
  job: "job",
  run: "runs a workflow",
  each: "once for each item",
  group: "group",
  switch: "switch",
  loop: "loop",
  wait: "waits for a time",
  approval: "waits for an approval",
  set: "sets variables",
  end: "ends the run",
  pass: "built-in step",
  step: "runs code",
  reply: "replies to a message",
  publish: "publishes state",
  send: "sends a message",
  ask: "asks another run",
  join: "waits for another run",
};

/** A compensation is named after what it undoes. One that repeats its step first, to learn the result, recovers it. */
export function stepLabel({ name, compensates }: Pick<RunStep, "name" | "compensates">): string {
  if (compensates === null) return name;
  return `${name === `${compensates}.compensate` ? "undo" : "recover"} ${compensates}`;
}

export function stepWords(step: RunStep): string {
  const words = actionWords(step);
  return step.compensates === null ? words : `${words}, undoes ${step.compensates}`;
}

/** Without what a compensation undoes. */
export function actionWords(step: RunStep): string {
  const { task, branches, iteration, signal } = step;
  const kind = step.action ?? step.kind;
  if (branches !== null) {
    const count = numberText(branches.count);
    return task === null ? `${count} runs` : `${count} × ${task}`;
  }
  if (task !== null) return kind === "each" ? `${task} for each item` : task;
  if (kind === "loop" && iteration !== null) return `loop, iteration ${iteration}`;
  if (kind === "wait" && signal !== null) return `waits for ${signal}`;
  return (Object.hasOwn(KINDS, kind) && KINDS[kind]) || kind;
}
