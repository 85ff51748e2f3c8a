/** What a definition of Conductor needs in order to run on Baton. */
import { isIP } from "node:net";

import { addressKind } from "@baton/tasks/network";

import { isJsonObject, isNested, isSameJson } from "../../base/json/exact-json.ts";
import { versionOf, type Definition } from "./conductor-definitions.ts";

export interface Need {
  /** `unsupported`: no setting helps. */
  readonly kind:
    | "private_address"
    | "variable"
    | "secret"
    | "kafka"
    | "broker"
    | "listener"
    | "workflow"
    | "unsupported";
  readonly message: string;
}

/** What the server has, or will have after the import. */
export interface Present {
  readonly secrets: ReadonlySet<unknown>;
  readonly variables: ReadonlySet<unknown>;
  readonly workflows: readonly { readonly name: string; readonly version: number }[];
}

type Members = Definition["body"];

/** Types that run as they do in Conductor, and need nothing. Baton hands a type that it does not know to workers. */
const PLAIN_TYPES: ReadonlySet<string> = new Set([
  ...["SIMPLE", "USER_DEFINED", "DYNAMIC", "WAIT", "HUMAN", "NOOP", "SET_VARIABLE", "TERMINATE"],
  ...["FORK", "FORK_JOIN", "FORK_JOIN_DYNAMIC", "JOIN", "EXCLUSIVE_JOIN"],
  ...["SWITCH", "DECISION", "DO_WHILE", "INLINE", "LAMBDA", "JSON_JQ_TRANSFORM"],
]);
const LIMITS: readonly string[] = ["concurrentExecLimit", "rateLimitPerFrequency"];
/** Names that public DNS does not have. */
const PRIVATE_NAME = /^[^.]+$|\.(localhost|local|internal|svc|lan|corp|home|intranet|consul)$/;
const PRIVATE_SETTING =
  "BATON_TASKS_ALLOWED_ADDRESSES, or BATON_TASKS_ALLOW_PRIVATE_ADDRESSES=true, on the servers";
const KAFKA: Need = { kind: "kafka", message: "Set BATON_KAFKA_BROKERS on the servers." };
const AGENT: Need = { kind: "unsupported", message: "Baton does not start agents." };
const LISTENER: Need = {
  kind: "listener",
  message:
    "If Conductor has a status listener, set BATON_CONDUCTOR_WORKFLOW_LISTENER on the servers.",
};

/** Each need once. The server's settings are not known here, so they are named even if they are set. */
export function needsOf({ kind, body }: Definition, present: Present): readonly Need[] {
  const objects = objectsIn(body);
  const started = [
    body["startWorkflowRequest"],
    { name: body["wfName"], version: body["wfVersion"] },
    ...objects.flatMap((one) => [
      one["start_workflow"],
      { name: one["failureWorkflow"], version: one["failureWorkflowVersion"] },
    ]),
  ];
  const needs = [
    ...referenceNeeds(JSON.stringify(body), present),
    ...(kind === "event handler" ? queueNeeds(body["event"]) : []),
    ...objects
      .filter(({ action }) => kind === "event handler" && action === "start_agent")
      .map(() => AGENT),
    ...(body["workflowStatusListenerEnabled"] === true ? [LISTENER] : []),
    ...started.flatMap((target) => workflowNeeds(target, present)),
    ...objects.filter(isTask).flatMap((task) => taskNeeds(task, present)),
  ];
  return [...new Map(needs.map((need) => [need.message, need])).values()];
}

/**
 * A workflow as a server must judge it during a dry run, when it lacks the definitions of the tasks. So the tasks bring along their
 * templates, and leave out the limits that those definitions have too.
 */
export function withTaskDefinitions(
  definition: Definition,
  all: readonly Definition[],
): Definition {
  const tasks = new Map<unknown, Members>(
    all.filter(({ kind }) => kind === "task").map(({ name, body }) => [name, body]),
  );
  const body: unknown = JSON.parse(JSON.stringify(definition.body), (_, value: unknown) =>
    isTask(value) && tasks.has(value["name"])
      ? {
          ...value,
          taskDefinition: beforeImport(
            value["taskDefinition"],
            membersOf(tasks.get(value["name"])),
          ),
        }
      : value,
  );
  return { ...definition, body: membersOf(body) };
}

function beforeImport(own: unknown, imported: Members): Members {
  if (!isJsonObject(own)) return { inputTemplate: imported["inputTemplate"] };
  const isRepeated = (field: string): boolean =>
    LIMITS.includes(field) && isSameJson(own[field], imported[field] ?? null);
  return Object.fromEntries(Object.entries(own).filter(([field]) => !isRepeated(field)));
}

function isTask(value: unknown): value is Members {
  return isJsonObject(value) && "taskReferenceName" in value;
}

function objectsIn(value: unknown): readonly Members[] {
  const inner = isNested(value) ? Object.values(value).flatMap(objectsIn) : [];
  return isJsonObject(value) ? [value, ...inner] : inner;
}

function membersOf(value: unknown): Members {
  return isJsonObject(value) ? value : {};
}

function referenceNeeds(text: string, { secrets, variables }: Present): readonly Need[] {
  const references = text.matchAll(/(?<!\$)\$\{workflow\.(env|secrets)\.([^.${}"]+)[.}]/g);
  return [...references].flatMap(([, kind, name]): readonly Need[] => {
    if ((kind === "env" ? variables : secrets).has(name)) return [];
    if (kind !== "env")
      return [{ kind: "secret", message: `Run baton secrets set ${name} --only-tasks <tasks>.` }];
    const message = `Set CONDUCTOR_ENV_${name} on the servers, or PUT /api/environment/${name}.`;
    return [{ kind: "variable", message }];
  });
}

function taskNeeds(task: Members, present: Present): readonly Need[] {
  const template = membersOf(task["taskDefinition"])["inputTemplate"];
  const input = { ...membersOf(template), ...membersOf(task["inputParameters"]) };
  const { type } = task;
  if ((type === "INLINE" ? input : task)["evaluatorType"] === "python") {
    return [{ kind: "unsupported", message: "Rewrite its Python expressions in JavaScript." }];
  }
  switch (type) {
    case "HTTP":
      return addressNeeds(membersOf(input["http_request"] ?? input)["uri"]);
    case "KAFKA_PUBLISH":
      return [KAFKA, { kind: "kafka", message: "Set BATON_KAFKA_PUBLISH=true on the servers." }];
    case "EVENT":
      return queueNeeds(task["sink"]);
    case "SUB_WORKFLOW":
      return workflowNeeds(task["subWorkflowParam"] ?? task, present);
    case "START_WORKFLOW":
      return workflowNeeds(input["startWorkflow"], present);
    default: {
      if (typeof type !== "string" || PLAIN_TYPES.has(type) || type.includes("${")) return [];
      const message = `Baton does not run ${type} tasks. Write a worker that polls for ${type}.`;
      return [{ kind: "unsupported", message }];
    }
  }
}

/** Judges by the name of the host, without DNS. */
function addressNeeds(uri: unknown): readonly Need[] {
  const [origin = "${"] = /^\w+:\/\/[^/?#]*/.exec(typeof uri === "string" ? uri : "") ?? [];
  const host = origin.includes("${") ? undefined : URL.parse(origin)?.hostname;
  if (host === undefined) {
    const message = `If a computed URL has a private address, set ${PRIVATE_SETTING}.`;
    return [{ kind: "private_address", message }];
  }
  const address = host.replaceAll(/[[\]]/g, "");
  const isPrivate =
    isIP(address) === 0 ? PRIVATE_NAME.test(host) : addressKind(address) !== "public";
  const message = `To reach ${host}, set ${PRIVATE_SETTING}.`;
  return isPrivate ? [{ kind: "private_address", message }] : [];
}

/** @param event such as `kafka:payments` */
function queueNeeds(event: unknown): readonly Need[] {
  const [provider = ""] = typeof event === "string" ? event.split(":") : [];
  if (provider === "" || provider === "conductor" || provider.includes("${")) return [];
  if (provider === "kafka") return [KAFKA];
  const broker = /^(?:amqp(?=_queue$|_exchange$)|nats$|jsm$)/
    .exec(provider)?.[0]
    .replace("jsm", "nats")
    .toUpperCase();
  if (broker !== undefined)
    return [{ kind: "broker", message: `Set BATON_${broker}_URL on the servers.` }];
  const message = `Baton has no event queue "${provider}". Use another broker, or write a plugin.`;
  return [{ kind: "unsupported", message }];
}

/** @param target names a workflow, unless it has the definition */
function workflowNeeds(target: unknown, { workflows }: Present): readonly Need[] {
  const { name, version, workflowDefinition, workflowDef } = membersOf(target);
  if (typeof name !== "string" || name === "" || name.includes("${")) return [];
  const wanted = versionOf({ version }) ?? 0;
  const isThere = workflows.some(
    (one) => one.name === name && (wanted < 1 || one.version === wanted),
  );
  if (isThere || workflowDefinition || workflowDef) return [];
  const message = `Register the workflow ${name}${wanted < 1 ? "" : `, version ${wanted}`}.`;
  return [{ kind: "workflow", message }];
}
