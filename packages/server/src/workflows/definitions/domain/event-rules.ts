/**
 * Event rules, the entries of `cancelOn` and `signalOn`. An app event reaches a run if the rule's `key`, filled in from the event, equals
 * its `runKey`, filled in from the run's input. This file checks and compares rules, and computes the keys of a run. The feature
 * `subscriptions` stores them.
 */
import { AppError } from "../../../base/errors.ts";
import { STRICT } from "../../../base/expression/evaluate-expression.ts";
import {
  checkFilter,
  checkKey,
  fillKey,
  type TemplateNames,
} from "../../../base/expression/trigger.ts";
import { hashedId } from "../../../base/hash-text.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText, problemAt, show, type SpecProblem } from "../../../base/names.ts";
import type { StepDefinitions, WorkflowDefinition } from "./definition.ts";
import type { EventRule, Program } from "./program.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import { currentMapping } from "../../../engine/deployments/domain/templates.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { approvedStep } from "./approval-signal.ts";

export const EVENT_NAMES: TemplateNames = {
  example: "payload.id",
  problemOf: ({ name, path: [field = "id"] }) =>
    name === "payload" ||
    name === "tags" ||
    (name === "event" && (field === "id" || field === "name"))
      ? undefined
      : `can name payload, tags, event.id and event.name, got ${show(name === "event" ? `event.${field}` : name)}`,
};

const RUN_NAMES: TemplateNames = {
  example: "input.id",
  problemOf: ({ name }) => (name === "input" ? undefined : `can name input, got ${show(name)}`),
};

export function rulesOf({
  cancelOn = [],
  signalOn = [],
}: WorkflowDefinition): readonly EventRule[] {
  return [...cancelOn, ...signalOn];
}

/** The definition with exactly these rules. An empty list is omitted, as in a definition that never had it. */
export function withRules(
  { cancelOn: _cancels, signalOn: _signals, ...rest }: WorkflowDefinition,
  rules: readonly EventRule[],
): WorkflowDefinition {
  const cancelOn = rules.filter(({ signal }) => signal === undefined);
  const signalOn = rules.flatMap(({ signal, ...rule }) =>
    signal === undefined ? [] : { ...rule, signal },
  );
  return {
    ...rest,
    ...(cancelOn.length > 0 && { cancelOn }),
    ...(signalOn.length > 0 && { signalOn }),
  };
}

/** The `rules` that have no counterpart in `others`. Counterparts have the same event and signal, whatever their keys and filters. */
export function rulesBeyond(
  rules: readonly EventRule[],
  others: readonly EventRule[],
): readonly EventRule[] {
  return rules.filter(
    ({ event, signal }) => !others.some((one) => one.event === event && one.signal === signal),
  );
}

/**
 * The rules that must stay in force during a rolling deployment although the new code has dropped them. Old workers still run the
 * function, and a run on one of them could otherwise wait for a signal that no event sends any more.
 *
 * A rule stays if a worker still declares it, unless the new code has replaced it: it adds a rule with the same event or the same signal.
 * Otherwise, if new code turns a `cancelOn` into a `signalOn` of the same event, the old rule would still cancel the runs that should get
 * the signal. Rules of `cancelOn` have no signal, so any added one counts as the replacement of a dropped one.
 *
 * @param declared the rules of the new code
 * @param ofWorkers one list for each definition that workers have
 */
export function lingeringRules(
  inForce: readonly EventRule[],
  declared: readonly EventRule[],
  ofWorkers: readonly (readonly EventRule[])[],
): readonly EventRule[] {
  return rulesBeyond(inForce, declared).filter((rule) =>
    ofWorkers.some(
      (theirs) =>
        rulesBeyond([rule], theirs).length === 0 &&
        !rulesBeyond(declared, theirs).some(
          ({ event, signal }) => event === rule.event || signal === rule.signal,
        ),
    ),
  );
}

/** The rules that apply to a run: those that it has taken from newly deployed code, or else those of its program. */
export function rulesOfRun(
  { taken }: Pick<RunState, "taken">,
  { eventRules = [] }: Program,
): readonly EventRule[] {
  return taken?.rules ?? eventRules;
}

export interface KeyedRule {
  readonly rule: EventRule;
  readonly key: string | undefined;
}

/** Each rule of a run, with the run's key for it. The key is undefined if the input has none. @param input JSON text */
export function keysOfRun(
  state: Pick<RunState, "taken" | "mapping">,
  program: Program,
  input: string,
): readonly KeyedRule[] {
  const rules = rulesOfRun(state, program);
  // An event or a schedule's tick may have made the run's input with a template; `state.mapping` records that, and `from` identifies the
  // event or tick. Newer code can change the template, and its `runKey` fits only its own. So the keys were computed with the new template
  // when the run took the rules (`taken.mapped`). Computed from the stored input, they could be missing or name another order.
  //
  // `currentMapping` gives undefined once the input has been replaced, and the stored keys then do not count. Otherwise a run that has
  // continued with order 8 would still be cancelled by the event for order 7.
  const mapped = state.taken?.mapped;
  if (mapped !== undefined && mapped.from === currentMapping(state.mapping, input)?.from)
    return rules.map((rule, index) => ({ rule, key: mapped.keys[index] ?? undefined }));
  const value = rules.length === 0 ? null : readJson(input);
  return rules.map((rule) => ({ rule, key: runKeyOf(rule, value) }));
}

/**
 * Chooses the rule that a live run gets when new code brings `rule`. If the run's input lacks the field of the new `runKey`, the run
 * keeps its earlier rule for that event and signal. Otherwise the deployment would cut it off from its cancel or signal.
 */
export function usableRule(rule: EventRule, had: readonly KeyedRule[], input: unknown): KeyedRule {
  const key = runKeyOf(rule, input);
  const earlier = had.find((one) => rulesBeyond([rule], [one.rule]).length === 0);
  return key === undefined && earlier !== undefined ? earlier : { rule, key };
}

export function ruleId(
  namespaceId: number,
  workflow: string,
  { event, key, runKey, filter, signal }: EventRule,
): string {
  return hashedId(namespaceId, workflow, event, key, runKey, filter, signal);
}

/** The key of a run for a rule. @returns undefined if the input gives none, as when a field is missing */
export function runKeyOf({ runKey }: EventRule, input: unknown): string | undefined {
  try {
    return fillKey("runKey", runKey, { input, [STRICT]: true });
  } catch (error) {
    if (error instanceof AppError) return undefined;
    throw error;
  }
}

export function keylessWarning({ event, runKey }: EventRule): string {
  return `The app event ${show(event)} cannot reach this run: its input has no readable text or number of at most ${KEY_CHARACTERS_MAX} characters for runKey ${runKey}.`;
}

export function checkSignalName(field: string, signal: string): SpecProblem | undefined {
  if (signal === "" || signal.includes("${"))
    return problemAt(field, "must be a name without references");
  if (approvedStep(signal) !== undefined)
    return problemAt(field, "cannot decide about an approval");
  return checkText(field, signal, KEY_CHARACTERS_MAX);
}

/** The problems with the event rules of a definition. @param definition whose shape is valid */
export function ruleProblems(definition: WorkflowDefinition): readonly SpecProblem[] {
  const checkSignal = (field: string, signal: string): SpecProblem | undefined => {
    const awaited = [definition.steps, definition.finally].flatMap(signalsOf);
    // A signal that no step waits for is probably a typing error. That cannot be checked for a function, whose waits show only when it
    // runs, nor if a wait's signal contains a template.
    return definition.function !== undefined ||
      awaited.some((one) => one === signal || one.includes("${"))
      ? checkSignalName(field, signal)
      : problemAt(
          field,
          `must be one that a step waits for (${awaited.join(", ") || "none"}), got ${show(signal)}`,
        );
  };
  return (["cancelOn", "signalOn"] as const).flatMap((list) => {
    const rules: readonly EventRule[] = definition[list] ?? [];
    return rules.flatMap((rule, index) => {
      const at = `${list}[${index}]`;
      if (definition.dialect !== undefined) return problemAt(at, "is not for translated workflows");
      if (rulesBeyond([rule], rules.slice(0, index)).length === 0)
        return problemAt(
          at,
          `repeats the event ${show(rule.event)}: write one entry, and join the filters with ||`,
        );
      return [
        checkKey(`${at}.key`, rule.key, EVENT_NAMES),
        checkKey(`${at}.runKey`, rule.runKey, RUN_NAMES),
        checkFilter(`${at}.filter`, rule.filter, EVENT_NAMES),
        rule.signal === undefined ? undefined : checkSignal(`${at}.signal`, rule.signal),
      ].filter((problem) => problem !== undefined);
    });
  });
}

function signalsOf(steps: StepDefinitions = {}): readonly string[] {
  return Object.values(steps).flatMap(({ wait, steps: inner, cases = {} }) =>
    [inner, ...Object.values(cases)].flatMap(signalsOf).concat(wait?.signal ?? []),
  );
}
