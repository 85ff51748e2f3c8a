/** Reads a definition that comes from outside, and tells everything that is wrong with its shape. `compile-workflow.ts` checks its meaning. */
import {
  FieldReader,
  readBoolean,
  readInteger,
  readMember,
  readName,
  readText,
} from "../../base/field-reader.ts";
import { isJsonObject as isObject } from "../../base/json/exact-json.ts";
import {
  DELAY_MS_MAX,
  GRANTED_NAMES_MAX,
  DESCRIPTION_CHARACTERS_MAX,
  MAX_ATTEMPTS_MAX,
  NOTIFY_NAMES_MAX,
  PRIORITY_MAX,
  PRIORITY_MIN,
  RETRY_BASE_MS_MAX,
  RETRY_MAX_MS_MAX,
  RUN_LIMIT_MAX,
  TAGS_MAX,
  TIMEOUT_MS_MAX,
  WORKER_SLOTS_MAX,
} from "../../base/limits.ts";
import { checkWorkName, type SpecProblem } from "../../base/names.ts";
import { INSTANT_EXAMPLES } from "../../base/time/instant.ts";
import { readUntil } from "./read-until.ts";
import { checkWanted } from "../../engine/domain/check-spec.ts";
import { RETRY_JITTERS, RETRY_STRATEGIES, type RetryPolicy } from "../../engine/domain/retry.ts";
import type { Labels } from "../../engine/domain/wants.ts";
import { WHEN_FULL } from "../../engine/domain/when-full.ts";
import type { StepDefinition, StepDefinitions, WorkflowDefinition } from "./definition.ts";
import {
  type Approvers,
  COMPUTATION_NAMES,
  PROGRAM_STEPS_MAX,
  STEP_CONDITIONS,
  SYSTEM_TYPES,
  type WorkflowLimit,
} from "./program.ts";

export interface ReadDefinition {
  /** With what could be read. */
  readonly definition: WorkflowDefinition;
  readonly problems: readonly SpecProblem[];
}

/** Blocks inside of each other. */
const BLOCK_DEPTH_MAX = 20;
const ITERATIONS_MAX = 100_000;
const KEPT_ITERATIONS_MAX = 100;
const BRANCHES_MAX = 100_000;

export const WORKFLOW_FIELDS = [
  "name",
  "description",
  "inputSchema",
  "variables",
  "steps",
  "function",
  "finally",
  "output",
  "timeoutMs",
  "failFast",
  "limit",
  "notify",
  "onFailure",
  "onFailureInput",
  "onFailureCompute",
  "dialect",
  "origin",
] as const satisfies readonly (keyof WorkflowDefinition)[];

/** What a step can do: it has exactly one of these. `steps` may also stand beside `each` and `loop`. */
const ACTION_FIELDS = [
  "task",
  "script",
  "jq",
  "http",
  "container",
  "workflow",
  "steps",
  "switch",
  "loop",
  "wait",
  "approval",
  "set",
  "end",
  "pass",
] as const satisfies readonly (keyof StepDefinition)[];

const JOB_FIELDS = [
  "queue",
  "priority",
  "maxAttempts",
  "retry",
  "attemptTimeoutMs",
  "queueTimeoutMs",
  "deadlineMs",
  "heartbeatTimeoutMs",
  "cancelGraceMs",
  "tags",
  "requires",
  "prefers",
  "slots",
  "delayMs",
] as const satisfies readonly (keyof StepDefinition)[];

export const STEP_FIELDS = [
  ...ACTION_FIELDS,
  "needs",
  "needsAny",
  "when",
  "if",
  "optional",
  "compensate",
  "input",
  "workflowVersion",
  "workflowVersionFrom",
  "compute",
  "onDemand",
  "definition",
  "definitionFrom",
  "setFrom",
  "detached",
  "each",
  "parallelMax",
  "failuresMax",
  "optionalIf",
  "outputAs",
  "attempts",
  "queues",
  "optionsFrom",
  "permissive",
  "cases",
  ...JOB_FIELDS,
] as const satisfies readonly (keyof StepDefinition)[];

/** What runs a job. */
const JOB_ACTIONS = ["task", "script", "jq", "http", "container"];

/** Fields that mean nothing without one of others. */
const BELONGS_TO: Readonly<Record<string, readonly string[]>> = {
  ...Object.fromEntries(JOB_FIELDS.map((name) => [name, JOB_ACTIONS])),
  input: ["task", "script", "jq", "workflow"],
  workflowVersion: ["workflow"],
  workflowVersionFrom: ["workflow"],
  compute: ["pass"],
  onDemand: ["compute"],
  definition: ["workflow"],
  definitionFrom: ["workflow"],
  setFrom: ["set"],
  detached: ["workflow"],
  each: [...JOB_ACTIONS, "workflow", "steps"],
  parallelMax: ["each"],
  failuresMax: ["each"],
  optionalIf: ["each"],
  outputAs: ["task"],
  attempts: ["wait", "workflow"],
  queues: ["workflow"],
  optionsFrom: ["each"],
  cases: ["switch"],
};

type Read<T> = (reader: FieldReader, value: unknown, field: string) => T | undefined;

const readTimeout = readInteger(0, TIMEOUT_MS_MAX);
const readAny = (_reader: FieldReader, value: unknown): unknown => value;

/** The definition in a JSON value, without fields that are null, and everything that is wrong with its shape. */
export function readDefinition(value: unknown): ReadDefinition {
  const reader = new FieldReader(value, "workflow", WORKFLOW_FIELDS);
  const definition = {
    name: reader.field("name", readText) ?? "",
    description: reader.field("description", readDescription),
    inputSchema: reader.field("inputSchema", readObject),
    variables: reader.field("variables", readObject),
    steps: reader.field("steps", readSteps(0)) ?? {},
    function: reader.field("function", readFunction),
    finally: reader.field("finally", readSteps(0)),
    output: reader.field("output", readAny),
    timeoutMs: reader.field("timeoutMs", readInteger(1, TIMEOUT_MS_MAX)),
    failFast: reader.field("failFast", readBoolean),
    limit: reader.field("limit", readLimit),
    notify: reader.list("notify", NOTIFY_NAMES_MAX, readName),
    onFailure: reader.field("onFailure", readText),
    onFailureInput: reader.field("onFailureInput", readObject),
    dialect: reader.field("dialect", readMember(["conductor"] as const)),
    onFailureCompute: reader.field("onFailureCompute", readMember(COMPUTATION_NAMES)),
    origin: reader.field("origin", readAny),
  };
  if (isObject(value)) {
    if (!reader.has("name")) reader.note("workflow.name", "is missing");
    if (reader.has("function")) {
      const others = GRAPH_FIELDS.filter((name) => reader.has(name));
      for (const name of Object.keys(definition.steps).length > 0 ? ["steps", ...others] : others)
        reader.note(`workflow.${name}`, "is not for a workflow with function");
    } else if (!reader.has("steps") && !reader.meant.has("steps")) {
      reader.note("workflow.steps", "is missing");
    }
  }
  return {
    definition: present(definition),
    // Everything is in the workflow.
    problems: reader.problems.map(({ field, message }) => ({
      field: field.replace(/^workflow\./, ""),
      message: message.replace(/^workflow\./, ""),
    })),
  };
}

const GRAPH_FIELDS = ["finally", "output", "variables", "failFast", "dialect"] as const;

function readFunction(outer: FieldReader, value: unknown, field: string): StepDefinition {
  const { length } = outer.problems;
  const reader = new FieldReader(
    value,
    field,
    ["task", "queue", "priority", "requires", "prefers", "slots", "cancelGraceMs"],
    outer.problems,
  );
  if (isObject(value) && !reader.has("task")) reader.note(`${field}.task`, "is missing");
  if (isObject(value))
    reader.field("task", (inner, name, at) => readName(inner, name, at, checkWorkName));
  return outer.problems.length > length ? {} : readStep(outer, value, field, 0);
}

/** A step that a durable function asks for. */
export function readLoneStep(value: unknown): {
  readonly step: StepDefinition;
  readonly problems: readonly SpecProblem[];
} {
  const reader = new FieldReader({}, "request", []);
  return { step: readStep(reader, value, "request", 0), problems: reader.problems };
}

function readLimit({ problems }: FieldReader, value: unknown, field: string): WorkflowLimit {
  const reader = new FieldReader(value, field, ["count", "key", "whenFull"], problems);
  if (isObject(value) && !reader.has("count")) reader.note(`${field}.count`, "is missing");
  return present({
    count: reader.field("count", readInteger(1, RUN_LIMIT_MAX)) ?? 1,
    key: reader.field("key", readText),
    whenFull: reader.field("whenFull", readMember(WHEN_FULL)),
  });
}

/** A workflow inside of a step. */
function readInner(reader: FieldReader, value: unknown, field: string): WorkflowDefinition {
  const { definition, problems } = readDefinition(value);
  for (const { field: at, message } of problems) {
    reader.problems.push({ field: `${field}.${at}`, message: `${field}.${message}` });
  }
  return definition;
}

function readSteps(depth: number): Read<StepDefinitions> {
  return (outer, value, field) => {
    if (depth > BLOCK_DEPTH_MAX) {
      return outer.note(field, `must be at most ${BLOCK_DEPTH_MAX} blocks deep`);
    }
    if (!isObject(value)) return outer.refuse(field, "an object of steps by their names", value);
    const entries = Object.entries(value);
    if (entries.length > PROGRAM_STEPS_MAX) {
      return outer.note(field, `must be at most ${PROGRAM_STEPS_MAX} steps, got ${entries.length}`);
    }
    return Object.fromEntries(
      entries.map(([name, step]) => [name, readStep(outer, step, `${field}.${name}`, depth)]),
    );
  };
}

function readStep(
  { problems }: FieldReader,
  value: unknown,
  path: string,
  depth: number,
): StepDefinition {
  const reader = new FieldReader(value, path, STEP_FIELDS, problems);
  // `pass:` alone gives null as its output.
  const pass = reader.isNull("pass") ? null : reader.field("pass", readAny);
  const given = ACTION_FIELDS.filter(
    (name) => reader.has(name) || (name === "pass" && pass === null),
  );
  const isBody = reader.has("loop") && reader.has("steps");
  const isMisspelt = given.length === 0 && ACTION_FIELDS.some((name) => reader.meant.has(name));
  if (isObject(value) && !isMisspelt && given.length - (isBody ? 1 : 0) !== 1) {
    const got = given.length === 0 ? "none" : given.join(" and ");
    reader.note(path, `must have exactly one action: ${ACTION_FIELDS.join(", ")}; got ${got}`);
  }
  for (const [name, owners] of Object.entries(BELONGS_TO)) {
    if (!reader.has(name) || owners.some((owner) => reader.has(owner))) continue;
    // What is missing was told already.
    if (given.length > 0)
      reader.note(`${path}.${name}`, `is only for steps with ${owners.join(" or ")}`);
  }
  if (reader.has("switch") && !reader.has("cases")) reader.note(path, "must have cases, got none");
  return present({
    needs: reader.field("needs", readNames),
    needsAny: reader.field("needsAny", readBoolean),
    when: reader.field("when", readMember(STEP_CONDITIONS)),
    if: reader.field("if", readText),
    optional: reader.field("optional", readBoolean),
    compensate: reader.field("compensate", readCompensation),
    task: reader.field("task", readTaskName),
    script: reader.field("script", readText),
    jq: reader.field("jq", readText),
    http: reader.field("http", readObject),
    container: reader.field("container", readObject),
    workflow: reader.field("workflow", readText),
    workflowVersion: reader.field("workflowVersion", readInteger(1, 2 ** 31 - 1)),
    workflowVersionFrom: reader.field("workflowVersionFrom", readText),
    compute: reader.field("compute", readMember(COMPUTATION_NAMES)),
    onDemand: reader.field("onDemand", readObject),
    definition: reader.field("definition", readInner),
    definitionFrom: reader.field("definitionFrom", readAny),
    detached: reader.field("detached", readBoolean),
    input: reader.field("input", readAny),
    delayMs: reader.field("delayMs", readInteger(0, DELAY_MS_MAX)),
    steps: reader.field("steps", readSteps(depth + 1)),
    switch: reader.field("switch", readAny),
    cases: reader.field("cases", readCases(depth + 1)),
    loop: reader.field("loop", readLoop),
    wait: reader.field("wait", readWait),
    approval: reader.field("approval", readApproval),
    set: reader.field("set", readObject),
    setFrom: reader.field("setFrom", readText),
    end: reader.field("end", readEnd),
    pass,
    each: reader.field("each", readAny),
    parallelMax: reader.field("parallelMax", readInteger(1, BRANCHES_MAX)),
    failuresMax: reader.field("failuresMax", readInteger(0, BRANCHES_MAX)),
    optionalIf: reader.field("optionalIf", readText),
    outputAs: reader.field("outputAs", readMember(SYSTEM_TYPES)),
    attempts: reader.field("attempts", readAttempts),
    queues: reader.field("queues", readQueues),
    optionsFrom: reader.field("optionsFrom", readText),
    permissive: reader.field("permissive", readBoolean),
    queue: reader.field("queue", readName),
    priority: reader.field("priority", readInteger(PRIORITY_MIN, PRIORITY_MAX)),
    maxAttempts: reader.field("maxAttempts", readInteger(1, MAX_ATTEMPTS_MAX)),
    retry: reader.field("retry", readRetry),
    attemptTimeoutMs: reader.field("attemptTimeoutMs", readTimeout),
    queueTimeoutMs: reader.field("queueTimeoutMs", readTimeout),
    deadlineMs: reader.field("deadlineMs", readTimeout),
    heartbeatTimeoutMs: reader.field("heartbeatTimeoutMs", readTimeout),
    cancelGraceMs: reader.field("cancelGraceMs", readTimeout),
    tags: reader.list("tags", TAGS_MAX, readText),
    requires: reader.field("requires", readLabels),
    prefers: reader.field("prefers", readLabels),
    slots: reader.field("slots", readInteger(1, WORKER_SLOTS_MAX)),
  });
}

function readCompensation(outer: FieldReader, value: unknown, field: string): StepDefinition {
  const names = [...JOB_ACTIONS, "workflow", "workflowVersion", "input", ...JOB_FIELDS];
  const { length } = outer.problems;
  const reader = new FieldReader(value, field, names, outer.problems);
  if (outer.problems.length > length) return {};
  if ([...JOB_ACTIONS, "workflow"].some((name) => reader.has(name)))
    return readStep(outer, value, field, 0);
  reader.note(field, `must have one action: ${JOB_ACTIONS.join(", ")} or workflow; got none`);
  return {};
}

/** A name, or a template of one, which is checked when it is filled in. */
function readTaskName(reader: FieldReader, value: unknown, field: string): string | undefined {
  const isTemplate = typeof value === "string" && value.includes("${");
  return isTemplate ? value : readName(reader, value, field, checkWorkName);
}

function readCases(depth: number): Read<Readonly<Record<string, StepDefinitions>>> {
  return (reader, value, field) =>
    Object.fromEntries(
      Object.entries(readObject(reader, value, field) ?? {}).map(([label, steps]) => [
        label,
        readSteps(depth)(reader, steps, `${field}.${label}`) ?? {},
      ]),
    );
}

function readLoop(
  { problems }: FieldReader,
  value: unknown,
  field: string,
): StepDefinition["loop"] {
  const reader = new FieldReader(
    value,
    field,
    ["items", "while", "iterationsMax", "keptMax", "outputs"],
    problems,
  );
  if (!reader.has("items") && !reader.has("while")) reader.note(field, "must have items or while");
  return present({
    items: reader.field("items", readAny),
    while: reader.field("while", readText),
    iterationsMax: reader.field("iterationsMax", readInteger(1, ITERATIONS_MAX)),
    keptMax: reader.field("keptMax", readInteger(0, KEPT_ITERATIONS_MAX)),
    outputs: reader.field("outputs", readAny),
  });
}

function readWait(
  { problems }: FieldReader,
  value: unknown,
  field: string,
): StepDefinition["wait"] {
  const reader = new FieldReader(value, field, ["forMs", "until", "signal"], problems);
  if (reader.has("forMs") && reader.has("until"))
    reader.note(field, "must have forMs or until, got both");
  if (!["forMs", "until", "signal"].some((name) => reader.has(name))) {
    reader.note(field, "must have forMs, until or signal, got none");
  }
  return present({
    forMs: reader.field("forMs", readInteger(0, DELAY_MS_MAX)),
    until: reader.field("until", readWaitEnd),
    signal: reader.field("signal", readText),
  });
}

function readWaitEnd(reader: FieldReader, value: unknown, field: string): string | undefined {
  const text = readText(reader, value, field);
  if (text === undefined || text.includes("${")) return text;
  const read = readUntil(text);
  if (read.ms !== undefined) return text;
  reader.refuse(field, `an instant such as ${INSTANT_EXAMPLES}`, text, read.hint);
  return text;
}

function readApproval(
  { problems }: FieldReader,
  value: unknown,
  field: string,
): StepDefinition["approval"] {
  const reader = new FieldReader(
    value,
    field,
    ["timeoutMs", "approvers", "title", "details"],
    problems,
  );
  return present({
    timeoutMs: reader.field("timeoutMs", readInteger(1, DELAY_MS_MAX)),
    approvers: reader.field("approvers", readApprovers),
    title: reader.field("title", readText),
    details: reader.field("details", readAny),
  });
}

function readApprovers({ problems }: FieldReader, value: unknown, field: string): Approvers {
  const reader = new FieldReader(value, field, ["names", "roles"], problems);
  if (!reader.has("names") && !reader.has("roles")) reader.note(field, "must have names or roles");
  return present({
    names: reader.list("names", GRANTED_NAMES_MAX, readApprover),
    roles: reader.list("roles", GRANTED_NAMES_MAX, readApprover),
  });
}

function readApprover(reader: FieldReader, value: unknown, field: string): string | undefined {
  const name = readText(reader, value, field);
  return name === "" || name?.includes("${") ? reader.refuse(field, "a literal name", name) : name;
}

function readEnd({ problems }: FieldReader, value: unknown, field: string): StepDefinition["end"] {
  const reader = new FieldReader(value, field, ["state", "output", "reason"], problems);
  const states = ["succeeded", "failed", "cancelled"] as const;
  if (!reader.has("state")) reader.note(`${field}.state`, `must be one of ${states.join(", ")}`);
  return present({
    state: reader.field("state", readMember(states)) ?? "succeeded",
    output: reader.field("output", readAny),
    reason: reader.field("reason", readText),
  });
}

function readAttempts(
  { problems }: FieldReader,
  value: unknown,
  field: string,
): StepDefinition["attempts"] {
  const reader = new FieldReader(value, field, ["count", "retry", "timeoutMs"], problems);
  return {
    count: reader.field("count", readInteger(1, MAX_ATTEMPTS_MAX)) ?? 1,
    retry: reader.field("retry", readRetry) ?? {},
    timeoutMs: reader.field("timeoutMs", readTimeout) ?? 0,
  };
}

function readRetry({ problems }: FieldReader, value: unknown, field: string): RetryPolicy {
  const names = ["strategy", "baseMs", "maxMs", "jitter", "isTimeoutFatal"];
  const reader = new FieldReader(value, field, names, problems);
  return present({
    strategy: reader.field("strategy", readMember(RETRY_STRATEGIES)),
    baseMs: reader.field("baseMs", readInteger(0, RETRY_BASE_MS_MAX)),
    maxMs: reader.field("maxMs", readInteger(0, RETRY_MAX_MS_MAX)),
    jitter: reader.field("jitter", readMember(RETRY_JITTERS)),
    isTimeoutFatal: reader.field("isTimeoutFatal", readBoolean),
  });
}

function readLabels(reader: FieldReader, value: unknown, field: string): Labels {
  const entries = Object.entries(readObject(reader, value, field) ?? {}).flatMap(
    ([name, label]) => {
      const text = readText(reader, label, `${field}.${name}`);
      return text === undefined ? [] : [[name, text] as const];
    },
  );
  const labels = Object.fromEntries(entries);
  const problem = checkWanted(field, labels);
  if (problem !== undefined) reader.problems.push(problem);
  return labels;
}

function readQueues(reader: FieldReader, value: unknown, field: string): StepDefinition["queues"] {
  return Object.fromEntries(
    Object.entries(readObject(reader, value, field) ?? {}).map(([task, queue]) => [
      task,
      readName(reader, queue, `${field}.${task}`) ?? "",
    ]),
  );
}

function readNames(
  reader: FieldReader,
  value: unknown,
  field: string,
): string | readonly string[] | undefined {
  if (typeof value === "string") return value;
  if (!Array.isArray(value)) return reader.refuse(field, "a name or a list of names", value);
  const names: readonly unknown[] = value;
  return names.flatMap((name, index) => readText(reader, name, `${field}[${index}]`) ?? []);
}

function readObject(
  reader: FieldReader,
  value: unknown,
  field: string,
): Readonly<Record<string, unknown>> | undefined {
  if (!isObject(value)) return reader.refuse(field, "an object", value);
  return Object.fromEntries(Object.entries(value));
}

function readDescription(reader: FieldReader, value: unknown, field: string): string | undefined {
  const text = readText(reader, value, field);
  if (text === undefined || text.length <= DESCRIPTION_CHARACTERS_MAX) return text;
  const problem = `must be at most ${DESCRIPTION_CHARACTERS_MAX} characters, got ${text.length}`;
  return reader.note(field, problem);
}

/** Without members that are undefined: a definition is compared as text. */
function present<Shape extends object>(shape: Shape): Shape {
  for (const [name, value] of Object.entries(shape)) {
    if (value === undefined) Reflect.deleteProperty(shape, name);
  }
  return shape;
}
