/** Brings definitions of Conductor to a server of Baton, through the API of Conductor that it serves. */

import { isJsonObject, isSameJson } from "../../base/json/exact-json.ts";
import { checkWorkName } from "../../base/names.ts";
import { CliError } from "../../base/shell/cli-error.ts";
import type { ConductorApi } from "./conductor-api.ts";
import {
  DEFINITION_KINDS,
  nameOf,
  PATHS,
  versionOf,
  type Definition,
} from "./conductor-definitions.ts";
import { needsOf, withTaskDefinitions, type Need, type Present } from "./conductor-needs.ts";

export const IMPORT_RESULTS = ["create", "replace", "same", "keep", "refused"] as const;

/** What becomes of a definition. */
export interface Imported extends Saved {
  /** `after_setup`: once its needs are met. */
  readonly runs: "yes" | "after_setup" | "no";
  readonly needs: readonly Need[];
}

interface Saved {
  readonly kind: Definition["kind"];
  readonly name: string;
  readonly version: number | undefined;
  /** `keep`: the server has another one, which stays. */
  readonly result: (typeof IMPORT_RESULTS)[number];
  /** Why it was refused, or that its state on the server differs from the imported one. */
  readonly reason: string | undefined;
}

export interface ImportOptions {
  /** Checks everything and changes nothing. */
  readonly isDryRun: boolean;
  /** Replaces definitions that differ. */
  readonly isReplacing: boolean;
  /** New schedules fire at once. Otherwise they are paused: the old server may still fire them. */
  readonly isRunningSchedules: boolean;
  /** Handlers of brokers stay active. Otherwise they are inactive: the old server may still get the same messages. */
  readonly isRunningHandlers: boolean;
}

/** What a server adds by itself, and what the import changes. */
const OWN_FIELDS: ReadonlySet<string> = new Set([
  ...["createTime", "updateTime", "updatedTime", "createdBy", "updatedBy", "ownerApp"],
  ...["nextRunTime", "paused", "pausedReason", "status"],
]);
/** What the server shows for a field that a definition leaves out. Other fields are absent, or one of `EMPTY`. */
const DEFAULTS: Readonly<Record<Definition["kind"], Definition["body"]>> = {
  schema: { version: 1 },
  task: {
    retryCount: 3,
    retryLogic: "FIXED",
    retryDelaySeconds: 60,
    timeoutPolicy: "TIME_OUT_WF",
    responseTimeoutSeconds: 3_600,
    rateLimitFrequencyInSeconds: 1,
    backoffScaleFactor: 1,
    taskStatusListenerEnabled: true,
  },
  workflow: {
    version: 1,
    schemaVersion: 2,
    restartable: true,
    timeoutPolicy: "ALERT_ONLY",
    enforceSchema: true,
  },
  schedule: { zoneId: "UTC" },
  "scheduled workflow": { wfVersion: 1 },
  "event handler": {},
};
const EMPTY: readonly unknown[] = [undefined, null, false, 0, "", [], {}];
const AMBIGUOUS = "Several different definitions have this name and version. Keep one of them.";
const PAUSED = {
  paused: true,
  pausedReason: "Imported. Resume it when the old server has stopped.",
};

export async function importDefinitions(
  target: ConductorApi,
  definitions: readonly Definition[],
  options: ImportOptions,
): Promise<readonly Imported[]> {
  const results: (readonly [Saved, Definition])[] = [];
  for (const kind of DEFINITION_KINDS) {
    const given = definitions.filter((definition) => definition.kind === kind);
    if (given.length === 0) continue;
    const { status, value, message } = await target.call("GET", PATHS[kind]);
    if (status !== 200 || !Array.isArray(value)) {
      throw new CliError(
        "change_refused",
        `The import has stopped, because it cannot tell which ${kind}s it would overwrite. It is safe to repeat. ` +
          `GET ${target.url}/api${PATHS[kind]} answered ${status} ${message}`,
      );
    }
    const present = new Map(value.filter(isJsonObject).map((body) => [keyOf(body), body]));
    const twins = Map.groupBy(given, ({ body }) => keyOf(body));
    for (const original of given) {
      const there = present.get(keyOf(original.body));
      const definition = withState(original, there, options);
      const whole = kind === "workflow" ? withTaskDefinitions(definition, definitions) : definition;
      const take = (): Promise<string | undefined> =>
        options.isDryRun
          ? check(target, whole)
          : save(target, definition, there !== undefined, options);
      const { name, body } = original;
      const isAmbiguous = twins.get(keyOf(body))?.some((twin) => !isSameJson(twin.body, body));
      const saved: Saved =
        isAmbiguous === true
          ? { kind, name, version: versionOf(body), result: "refused", reason: AMBIGUOUS }
          : await importOne(definition, there, options, take);
      const after = saved.result === "replace" ? definition.body : there;
      const reason = saved.reason ?? (after && keptStateText(original, after));
      results.push([{ ...saved, reason }, whole]);
    }
  }
  const present = await presentAfter(
    target,
    results.map(([saved]) => saved),
  );
  return results.map(([saved, definition]) => {
    const needs = needsOf(definition, present);
    const isStopped =
      saved.result === "refused" || needs.some(({ kind }) => kind === "unsupported");
    return { ...saved, runs: isStopped ? "no" : needs.length > 0 ? "after_setup" : "yes", needs };
  });
}

/** Whether it is an active handler of a broker's queue. A `conductor:` event reaches only the server whose workflow has sent it. */
export function listensToBroker({ kind, body: { event, active } }: Definition): boolean {
  return kind === "event handler" && isTrue(active) && !/^conductor(?::|$)/.test(String(event));
}

function isTrue(flag: unknown): boolean {
  return flag === true || flag === "true";
}

/**
 * Decides whether a schedule is paused, and whether a handler is active. One that the new server already has keeps its state, unless an option starts it.
 * After the move it runs on the new server and is stopped on the old one, so the old server's state would stop it on both.
 *
 * @param there the new server's definition of that name
 */
export function withState(
  definition: Definition,
  there: Definition["body"] | undefined,
  options: Pick<ImportOptions, "isRunningSchedules" | "isRunningHandlers">,
): Definition {
  const { kind, body } = definition;
  const withFields = (fields: object): Definition => ({
    ...definition,
    body: { ...body, ...fields },
  });
  if (kind === "event handler") {
    if (listensToBroker(definition))
      return withFields({ active: options.isRunningHandlers || there?.["active"] === true });
    return there === undefined ? definition : withFields({ active: there["active"] });
  }
  if (kind !== "schedule") return definition;
  if (there === undefined)
    return options.isRunningSchedules || body["paused"] === true ? definition : withFields(PAUSED);
  const { paused, pausedReason } = there;
  const isStarted = options.isRunningSchedules && pausedReason === PAUSED.pausedReason;
  return isStarted ? definition : withFields({ paused, pausedReason });
}

/** A user who sets `paused` or `active` in a file must learn that the import has not applied it. */
function keptStateText({ kind, body }: Definition, after: Definition["body"]): string | undefined {
  if (kind === "schedule" && isTrue(body["paused"]) !== isTrue(after["paused"]))
    return `Stays ${isTrue(after["paused"]) ? "paused" : "running"} in Baton.`;
  if (kind === "event handler" && isTrue(body["active"]) !== isTrue(after["active"]))
    return `Stays ${isTrue(after["active"]) ? "active" : "inactive"} in Baton.`;
  return undefined;
}

async function presentAfter(target: ConductorApi, results: readonly Saved[]): Promise<Present> {
  const list = async (path: string): Promise<readonly unknown[]> => {
    const { value } = await target.call("GET", path);
    const items: readonly unknown[] = Array.isArray(value) ? value : [];
    return items;
  };
  const workflows = [
    ...results.filter(({ kind, result }) => kind === "workflow" && result !== "refused"),
    ...(await list(PATHS.workflow))
      .filter(isJsonObject)
      .map((body) => ({ name: nameOf(body), version: versionOf(body) })),
  ];
  return {
    secrets: new Set(await list("/secrets")),
    variables: new Set((await list("/environment")).filter(isJsonObject).map(nameOf)),
    workflows: workflows.map(({ name, version = 1 }) => ({ name, version })),
  };
}

/** Names of secrets that the old server has and Baton does not. Their values must be set by hand. */
export async function missingSecrets(
  from: ConductorApi,
  target: ConductorApi,
): Promise<readonly string[]> {
  const [there, here] = await Promise.all(
    [from, target].map(async (server) => (await server.call("GET", "/secrets")).value),
  );
  const known = new Set(Array.isArray(here) ? here : []);
  return (Array.isArray(there) ? there : []).filter(
    (name): name is string => typeof name === "string" && !known.has(name),
  );
}

/** @param take returns why the server does not take it */
async function importOne(
  definition: Definition,
  there: Readonly<Record<string, unknown>> | undefined,
  options: ImportOptions,
  take: () => Promise<string | undefined>,
): Promise<Saved> {
  const { kind, name, body } = definition;
  const version = versionOf(body);
  const common = { kind, name, version, reason: undefined };
  if (there !== undefined && isSame(body, there, DEFAULTS[kind]))
    return { ...common, result: "same" };
  if (there !== undefined && !options.isReplacing) return { ...common, result: "keep" };
  const reason = await take();
  if (reason !== undefined) return { ...common, result: "refused", reason };
  return { ...common, result: there === undefined ? "create" : "replace" };
}

/** @returns why the server does not take it */
async function save(
  target: ConductorApi,
  { kind, body }: Definition,
  isThere: boolean,
  { isRunningSchedules }: ImportOptions,
): Promise<string | undefined> {
  switch (kind) {
    case "schema":
    case "task":
      return refusal(target.call("POST", PATHS[kind], [body]));
    case "workflow":
      return refusal(target.call("POST", `${PATHS[kind]}?overwrite=true`, body));
    case "schedule":
      return refusal(target.call("POST", PATHS[kind], body));
    case "scheduled workflow": {
      const stopped = isRunningSchedules ? {} : { status: "SHUTDOWN" };
      return refusal(target.call("POST", PATHS[kind], { ...body, ...stopped }));
    }
    case "event handler":
      return refusal(target.call(isThere ? "PUT" : "POST", PATHS[kind], body));
  }
}

/** What can be known without a change. */
async function check(
  target: ConductorApi,
  { kind, name, body }: Definition,
): Promise<string | undefined> {
  switch (kind) {
    case "workflow":
    case "event handler":
      return invalidity(target, PATHS[kind], body);
    case "schedule": {
      const { cronExpression: line } = body;
      if (typeof line !== "string") return undefined;
      const query = `cronExpression=${encodeURIComponent(line)}`;
      return refusal(target.call("GET", `/scheduler/nextFewSchedules?${query}`));
    }
    case "task":
      return checkWorkName("name", name)?.message ?? invalidity(target, PATHS[kind], body);
    case "schema":
    case "scheduled workflow":
      return undefined;
  }
}

async function refusal(answer: ReturnType<ConductorApi["call"]>): Promise<string | undefined> {
  const { status, message } = await answer;
  return status < 300 ? undefined : message || `the server answered ${status}`;
}

async function invalidity(
  target: ConductorApi,
  path: string,
  body: unknown,
): Promise<string | undefined> {
  return refusal(target.call("POST", `${path}/validate`, body));
}

function keyOf(body: Definition["body"]): string {
  return `${nameOf(body)} ${versionOf(body) ?? 1}`;
}

/** Whether saving a definition would change nothing. A field that it leaves out must have its default on the server, or a removed field would stay. */
function isSame(
  given: Definition["body"],
  there: Definition["body"],
  defaults: Definition["body"],
): boolean {
  return Object.keys({ ...given, ...there }).every((field) => {
    if (OWN_FIELDS.has(field)) return true;
    const [value, stored] = [given[field] ?? defaults[field], there[field] ?? defaults[field]];
    if (value === undefined) return EMPTY.some((empty) => isSameJson(empty, stored));
    // The server adds defaults to this object too. Other objects, such as an input, are the user's data, in which every field counts.
    if (field === "startWorkflowRequest" && isJsonObject(value) && isJsonObject(stored))
      return isSame(value, stored, {});
    return isSameJson(value, stored);
  });
}
