/**
 * Which entries of an outbox, and which calls behind them, can affect each other. All relays, the servers' own intake and direct calls
 * get their order from here.
 *
 * An entry waits for each earlier one that holds a key which it awaits. A strict key stands for one thing that both change, such as an
 * ordered key or a run. A loose key, with `~`, is given up by an entry that is refused: it is for entries that only may meet, and for
 * orders that are not worth a standstill. Keys that jobs can hold begin with `j`, so that others need not read a backlog of jobs.
 */
import { hash } from "node:crypto";

import { ACROSS_TASKS, CHANGED_ORDER, START_OPTIONS, type OrderKeys } from "@baton/sdk/internal";

import type { SubscriptionSpec } from "../../app-events/domain/app-event.ts";
import { startTags, valuesOf } from "../../app-events/domain/delivery.ts";
import { fillStartOptions } from "../../app-events/domain/start-options.ts";
import type { ExpressionContext } from "../../base/expression/evaluate-expression.ts";
import { fillInput, fillKey, passesFilter } from "../../base/expression/trigger.ts";
import { readJson } from "../../base/json/exact-json.ts";
import type { PermitsOfJob } from "../../engine/limits/domain/job-limit.ts";
import { runKeyOf } from "../../workflows/definitions/domain/event-rules.ts";
import type { EventRule, Program } from "../../workflows/definitions/domain/program.ts";
import { limitOfRun } from "../../workflows/definitions/domain/run-limit.ts";
import { attempt, debounceIdOf, type Intent, type IntentOf } from "./order-intent.ts";
import { WHOLE_PAYLOAD } from "../../engine/deployments/domain/templates.ts";

export interface OrderRule {
  readonly id: string;
  readonly workflow: string;
  readonly definition: EventRule;
}

/** An unfinished run, with all that it can be reached by. */
export interface ReachedRun {
  readonly id: string;
  readonly workflow: string;
  readonly uniqueKey: string | null;
  readonly keys: readonly (readonly [runKey: string, value: string])[];
}

export interface OrderFacts {
  /** @returns undefined if the job is ordered by an input that is unknown */
  readonly permitsOf: (job: IntentOf<"job">) => Partial<PermitsOfJob> | undefined;
  readonly runOf: (message: IntentOf<"message">) => ReachedRun | undefined;
  /** Whether an unfinished run has this key. */
  readonly findsRun: (ruleId: string, key: string) => boolean;
  readonly subscriptions: readonly SubscriptionSpec[];
  readonly rules: readonly OrderRule[];
  /** Of the latest versions of the workflows that have one. */
  readonly runLimits: readonly (Pick<Program, "limit"> & { readonly workflow: string })[];
  /** Whether a plugin can change the keys of jobs. */
  readonly hasMiddleware: boolean;
  readonly payloadBytesMax: number;
}

/** A way to name runs or jobs, and a name. Without one, it can be any. */
type Address = readonly [scope: string, value: string | undefined];

/**
 * Beyond this many keys, an entry's further values count as unknown. Many subscribers with lists as keys could otherwise make tens of
 * thousands.
 */
const EXACT_KEYS_MAX = 1_000;

export function orderKeysOf(intent: Intent, facts: OrderFacts): OrderKeys {
  const keys = new Keys();
  // The outbox's claims already keep debounced entries in order. This key only shows that the entries behind a refused one are stuck too.
  if (intent.debounceId !== undefined) keys.takeTurns(intent.debounceId);
  switch (intent.kind) {
    case "job":
      addJob(keys, intent, facts);
      break;
    case "run":
      addStart(keys, intent, facts);
      break;
    case "message":
      addMessage(keys, intent, facts);
      break;
    case "event":
      addEvent(keys, intent, facts);
      break;
    case "jobs":
    case "runs":
      // The key is loose: an operator cancels work to make room for a refused entry, so the cancel must not wait for that entry.
      keys.awaits.add(`~${intent.kind} ${intent.name ?? ""}`);
      break;
    case "invalid":
      break;
  }
  const { holds, awaits, isOrdered } = keys;
  // This key is not hashed, because relays assign it by this name to the entries whose ordered keys a plugin has changed.
  const changed = isOrdered && facts.hasMiddleware ? [CHANGED_ORDER] : [];
  return {
    holds: [...holds].map(opaque),
    awaits: [...[...awaits].map(opaque), ...changed],
    isOrdered,
  };
}

function addJob(keys: Keys, job: IntentOf<"job">, facts: OrderFacts): void {
  keys.holds.add("~jobs ").add(`~jobs ${job.task}`);
  if (job.idempotencyKey) keys.takeTurns(`~job idempotent ${job.idempotencyKey}`);
  if (job.uniqueKey) keys.takeTurns(`~job unique ${job.uniqueKey}`);
  const permits = facts.permitsOf(job);
  for (const { key, whenFull } of permits?.caps ?? [])
    if (picksByArrival(whenFull)) keys.takeTurns(`~job limit ${key}`);
  // If its task is unknown or forbidden, a job gives up the first role, and blocks only jobs of that task. A quarantined entry keeps only
  // the keys that begin like these two.
  const roles = [ACROSS_TASKS, `j ${job.task}`];
  // Middleware can give the job of an entry any ordered key, so ordered jobs wait until it has been tried. The key is loose, because a
  // refused entry has been tried, and holds `CHANGED_ORDER` if need be. The job of an event passes no middleware.
  if (facts.hasMiddleware && job.entryId !== undefined) keys.holds.add("~job untried");
  for (const key of permits === undefined ? [undefined] : (permits.orderedKeys ?? [])) {
    keys.at(["order", key], roles, roles);
    if (facts.hasMiddleware) keys.awaits.add("~job untried");
    keys.isOrdered = true;
  }
}

function addStart(keys: Keys, run: IntentOf<"run">, { rules, runLimits }: OrderFacts): void {
  const { workflow, input, entryId, uniqueKey, idempotencyKey } = run;
  keys.holds.add("~runs ").add(`~runs ${workflow}`);
  if (entryId !== undefined) keys.at(["id", entryId], ["start", "~start"], []);
  if (idempotencyKey) keys.takeTurns(`~run idempotent ${idempotencyKey}`);
  addRunLimit(keys, run, runLimits.find((one) => one.workflow === workflow)?.limit);
  if (uniqueKey) {
    // A message that has found no run waits for this start.
    keys.at(keyAddress(workflow, uniqueKey), ["start", "~start"], ["start", "~message"]);
    // An event can end the run that has the key.
    keys.awaits.add(`~events ${workflow}`);
  }
  const own = rules.filter((rule) => rule.workflow === workflow);
  const values = own.length > 0 && input !== undefined ? attempt(() => readJson(input)) : null;
  for (const { definition } of own) {
    const key = input === undefined ? undefined : attempt(() => runKeyOf(definition, values));
    // The start also waits for earlier events with this key, because an event must not reach a run that was started after it.
    if (key !== undefined || input === undefined)
      keys.at(ruleAddress(workflow, definition.runKey, key), ["start", "~start"], ["event"]);
  }
}

/** Runs that only wait for one of several permits overlap anyway, so their starts may share a commit. */
function addRunLimit(keys: Keys, run: IntentOf<"run">, declared: Program["limit"]): void {
  const { workflow, input, limit: given } = run;
  const limit: Program["limit"] = given ?? declared;
  if (limit === undefined) return;
  if (limit.count > 1 && !picksByArrival(run.whenFull ?? limit.whenFull)) return;
  const key =
    given?.key ?? (input && attempt(() => limitOfRun({ limit }, workflow, input)?.limit.key));
  if (key !== undefined || input === undefined) keys.at(["limit", key], ["~run"], ["~run"]);
}

/** Also a signal, or a cancel. */
function addMessage(keys: Keys, message: IntentOf<"message">, facts: OrderFacts): void {
  const { to, start, isCancel = false } = message;
  const run = facts.runOf(message);
  const given: Address = typeof to === "string" ? ["id", to] : keyAddress(to.workflow, to.key);
  // A message that has found no run would be quarantined while the one that starts the run waits for it.
  const messages = isCancel || (start !== undefined && run === undefined) ? "~message" : "message";
  // An operator cancels a run to make room for a refused entry, so a cancel awaits only loose keys, which that entry gives up.
  const [starts, events] = isCancel ? ["~start", "~event"] : ["start", "event"];
  for (const address of [given, ...(run === undefined ? [] : addressesOf(run))])
    keys.at(address, ["message", "~message"], [starts, messages]);
  // Starts and messages with the same value are for other runs, and a limit may refuse such a start until this run has ended.
  if (run !== undefined)
    for (const [runKey, value] of run.keys)
      keys.at(ruleAddress(run.workflow, runKey, value), ["message"], [events]);
  // The other addresses of a run that is still to start are unknown.
  if (typeof to !== "string") {
    keys.holds.add("~by key").add(`~by key ${to.workflow}`);
    keys.awaits.add("~by id").add(`~events ${to.workflow}`);
  } else if (run === undefined) {
    keys.holds.add("~by id");
    keys.awaits.add("~by key").add("~events");
  }
  if (start !== undefined) addStart(keys, start, facts);
}

/** A filter or key that fails quarantines its delivery, which then reaches no run. */
function addEvent(keys: Keys, event: IntentOf<"event">, facts: OrderFacts): void {
  const { name, id, payload, entryId } = event;
  const rules = facts.rules.filter(({ definition }) => definition.event === name);
  const values = payload === undefined ? undefined : attempt(() => valuesOf({ ...event, payload }));
  // Returns undefined if the filter throws. The start is then quarantined and keeps its place in the order, so it counts like a match.
  const passes = (filter: string | undefined): boolean | undefined =>
    values === undefined || attempt(() => passesFilter(filter, values));
  if (entryId !== undefined) keys.takeTurns(`~emit ${name} ${id}`);

  const matches = rules.flatMap((rule) => {
    if (!passes(rule.definition.filter)) return [];
    const key = values && attempt(() => fillKey("key", rule.definition.key, values));
    if (values !== undefined && key === undefined) return [];
    return { ...rule, key, findsRun: key !== undefined && facts.findsRun(rule.id, key) };
  });
  for (const { workflow, definition, key } of matches) {
    // A limit may refuse a start until this event has ended the run. So it passes that start, and the events that are only for it.
    // The run of that start gets it afterwards, see `subscribeRuns`.
    const findsRun = matches.some((one) => one.workflow === workflow && one.findsRun);
    const events = findsRun ? ["~event", "reaching"] : ["event"];
    keys.at(
      ruleAddress(workflow, definition.runKey, key),
      ["event", "~event", ...(findsRun || key === undefined ? ["reaching"] : [])],
      [findsRun ? "~start" : "start", "event", "message"],
    );
    keys.holds.add("~events").add(`~events ${workflow}`);
    keys.awaits.add("~by id").add(`~by key ${workflow}`);
    // Events that find runs by different fields can find the same one.
    for (const other of facts.rules)
      if (other.workflow === workflow && other.definition.runKey !== definition.runKey)
        keys.at(ruleAddress(workflow, other.definition.runKey, undefined), [], events);
  }

  for (const subscription of facts.subscriptions) {
    const { task, workflow, filter } = subscription;
    if (subscription.event !== name || passes(filter) === false) continue;
    // A subscriber's jobs are created in the order of their events.
    if (entryId !== undefined) keys.takeTurns(`~subscriber ${task} ${workflow}`);
    addSubscriber(keys, subscription, { event, values }, facts);
  }
}

function addSubscriber(
  keys: Keys,
  { task, workflow = "", input: template = WHOLE_PAYLOAD, options }: SubscriptionSpec,
  {
    event,
    values,
  }: { readonly event: IntentOf<"event">; readonly values: ExpressionContext | undefined },
  facts: OrderFacts,
): void {
  const bounds = { bytesMax: facts.payloadBytesMax, isForJob: task !== undefined };
  const input =
    template === WHOLE_PAYLOAD
      ? event.payload
      : values && attempt(() => fillInput(template, values, bounds));
  if (task === undefined) {
    const own = attempt(() => fillStartOptions(START_OPTIONS.workflow, options, values ?? {}));
    if (own?.debounce) keys.takeTurns(debounceIdOf("run", workflow, own.debounce.key));
    return addStart(keys, { ...own, kind: "run", workflow, input }, facts);
  }
  const own = attempt(() => fillStartOptions(START_OPTIONS.task, options, values ?? {}));
  if (own?.debounce) keys.takeTurns(debounceIdOf("job", task, own.debounce.key));
  // The queue cannot be a template, so it is known even when the payload is not.
  const { queue } = fillStartOptions({ queue: START_OPTIONS.task.queue }, options, {});
  addJob(keys, { ...own, kind: "job", task, queue, input, tags: startTags(event, own) }, facts);
}

/** Whether the order of arrival decides which work is cancelled. */
export function picksByArrival(whenFull: string | undefined): boolean {
  return whenFull === "drop" || whenFull === "replace";
}

function addressesOf({ id, workflow, uniqueKey }: ReachedRun): readonly Address[] {
  return [["id", id], ...(uniqueKey === null ? [] : [keyAddress(workflow, uniqueKey)])];
}

function keyAddress(workflow: string, key: string): Address {
  return [`key ${workflow}`, key];
}

function ruleAddress(workflow: string, runKey: string, value: string | undefined): Address {
  return [`rule ${workflow} ${runKey}`, value];
}

/**
 * Hashes a key, so that it is short and reveals no input. Its first two characters stay, because relays read the `~` and the `j`. A
 * collision only makes an entry wait.
 */
function opaque(key: string): string {
  return key.slice(0, 2) + hash("sha256", key, "base64url").slice(0, 10);
}

class Keys {
  readonly holds = new Set<string>();
  readonly awaits = new Set<string>();
  isOrdered = false;

  takeTurns(key: string): void {
    this.holds.add(key);
    this.awaits.add(key);
  }

  /** The entry has the roles `own` at an address, and follows the entries with the roles `earlier` there. */
  at([scope, given]: Address, own: readonly string[], earlier: readonly string[]): void {
    const value = this.holds.size < EXACT_KEYS_MAX ? given : undefined;
    const held = value === undefined ? ["unknown", "any"] : [`=${value}`, "any"];
    const awaited = value === undefined ? ["any"] : [`=${value}`, "unknown"];
    for (const role of own) for (const name of held) this.holds.add(`${role} ${scope} ${name}`);
    for (const role of earlier)
      for (const name of awaited) this.awaits.add(`${role} ${scope} ${name}`);
  }
}
