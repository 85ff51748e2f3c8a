/**
 * The unresolved steps and the warnings in a run's state. A step is unresolved if its effect may remain although the run has not
 * succeeded, such as a charge whose refund failed. The lists are bounded, because the state is written at each decision.
 * docs/function-reference.md has the laws.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";

export const UNRESOLVED_REASONS = [
  /** The step began and has no result, so it may have had its effect. */
  "in_doubt",
  "compensation_failed",
  /** The step succeeded, and its compensation has not finished. */
  "not_compensated",
  /** A function asked for the step outside of `ctx.cleanup` while it was unwinding after a stop. */
  "not_run",
] as const;

/** A step with a compensation that has begun, and is neither part of a succeeded run nor undone; or clean-up that has not run. */
export interface UnresolvedStep {
  /** Unique within the run's list. Operators undo or dismiss it by this name. */
  readonly step: string;
  readonly reason: (typeof UNRESOLVED_REASONS)[number];
  readonly idempotencyKey?: string | undefined;
  /** The error of the step or of its compensation. */
  readonly message?: string | undefined;
  /** Which declaration would have settled it. */
  readonly advice?: string | undefined;
  /** False if Baton cannot run its compensation, as after a restart has discarded its history: it can only be dismissed. */
  readonly canUndo: boolean;
}

/** The members of a run's state that callers see unchanged. */
export interface RunNotices {
  /** The first `UNRESOLVED_MAX`. Absent or empty: none. */
  unresolved?: UnresolvedStep[];
  /** The number of all unresolved steps, including those beyond the list. Absent: none. */
  unresolvedCount?: number;
  /** Warnings may name steps, but must contain no payloads: callers without `payloads:read` see them. */
  warnings?: string[];
  /** The warnings that can be withdrawn, each with its topic. */
  warningTopics?: (readonly [topic: string, text: string])[];
}

export const UNRESOLVED_MAX = 1_000;
/** Only this many steps keep their advice. The state of a run is bounded, and further advice would mostly repeat itself. */
const ADVISED_MAX = 100;
const WARNINGS_MAX = 20;
const TEXT_CHARACTERS_MAX = 500;

export function setUnresolved(state: RunNotices, steps: readonly UnresolvedStep[]): void {
  state.unresolved = steps.slice(0, UNRESOLVED_MAX).map(({ advice, ...one }, index) => ({
    ...one,
    message: one.message && shortened(one.message),
    ...(advice !== undefined && index < ADVISED_MAX && { advice }),
  }));
  if (steps.length === 0) delete state.unresolvedCount;
  else state.unresolvedCount = steps.length;
}

/** For the error of a run: "Unresolved steps: a, b." */
export function unresolvedText({ unresolved = [], unresolvedCount = 0 }: RunNotices): string {
  return `Unresolved steps: ${stepsText(unresolved, unresolvedCount)}.`;
}

/** Example: "a, b, c, d, e and 3 more" */
export function stepsText(
  steps: readonly { readonly step: string }[],
  count = steps.length,
): string {
  const names = steps.slice(0, 5).map(({ step }) => step);
  return names.join(", ") + (count > names.length ? ` and ${count - names.length} more` : "");
}

/** What a warning is about, if a later event can make it untrue. */
export interface WarningTopic {
  readonly name: string;
  /** Servers of earlier releases have stored no topics, and their warnings began with this text. Never change it. */
  readonly releasedPrefix?: string;
}

/** Keeps the latest warnings, each once. */
export function warn(state: RunNotices, text: string, topic?: WarningTopic): void {
  const kept = shortened(text);
  const warnings = [...new Set([...(state.warnings ?? []), kept])].slice(-WARNINGS_MAX);
  state.warnings = warnings;
  if (topic === undefined) return;
  // Topics of warnings that have dropped out of the list are removed, so that this list is bounded too.
  const others = state.warningTopics?.filter(([, one]) => one !== kept && warnings.includes(one));
  state.warningTopics = [...(others ?? []), [topic.name, kept]];
}

/** Removes the warnings about a topic, which are no longer true. @returns whether the run had any */
export function withdrawWarnings(state: RunNotices, topic: WarningTopic): boolean {
  const { warnings = [], warningTopics = [] } = state;
  // A warning that an earlier release has stored has no topic, and is recognised by its beginning. Otherwise it would stay on the run
  // although it is no longer true, such as a warning about unread messages that a retry has read.
  const isAbout = (text: string): boolean =>
    warningTopics.some(([name, one]) => name === topic.name && one === text) ||
    (topic.releasedPrefix !== undefined && text.startsWith(topic.releasedPrefix));
  state.warnings &&= warnings.filter((text) => !isAbout(text));
  state.warningTopics &&= warningTopics.filter(([name]) => name !== topic.name);
  return warnings.some(isAbout);
}

/** Cuts a text to the length that the state of a run keeps. */
export function shortened(text: string): string {
  return storableText(cutText(text, TEXT_CHARACTERS_MAX));
}
