/** Tasks without tasks inside them. */
import type { Fields } from "../json.ts";
import { MOCK_ORIGIN } from "../scenario.ts";
import { defineTask, newTask, type Place, type Task } from "./draft.ts";
import { parameter, parameters } from "./parameters.ts";
import { taskSchemas } from "./schemas.ts";

/** A task that stays until the driver acts. */
export function blockingTask(place: Place): Task {
  const { draft } = place;
  const waiting = (type: string): Task => ({
    ...newTask(draft, type, type.toLowerCase()),
    inputParameters: parameters(place),
    ...draft.dice.maybe(0.15, { optional: true }),
  });
  return draft.dice.weighted([
    [12, () => simpleTask(place)],
    [1.5, () => dynamicTask(place)],
    [1, () => waiting("WAIT")],
    [1, () => waiting("HUMAN")],
  ]);
}

export function simpleTask(place: Place): Task {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "SIMPLE", "simple");
  if (dice.chance(0.88)) {
    defineTask(draft, task.name, {
      ...dice.maybe(0.2, { inputTemplate: { p: "of template", t: "${workflow.input.word}" } }),
      ...dice.maybe(0.2, taskSchemas(place)),
      ...(draft.hasTimers && !place.isParallel && dice.maybe(0.6, timer(place))),
    });
  }
  return {
    ...task,
    inputParameters: parameters(place),
    ...dice.maybe(0.15, { optional: true }),
    ...dice.maybe(0.1, { permissive: true }),
    ...dice.maybe(0.08, { retryCount: dice.between(0, 1) }),
  };
}

/** A task that ends within the decision that schedules it. */
export function immediateTask(place: Place): Task {
  const { draft } = place;
  const { dice } = draft;
  const make = (type: string, word: string, inputParameters: Fields): Task => ({
    ...newTask(draft, type, word),
    inputParameters,
  });
  const values = { n: "${workflow.input.n}", p: parameter(place) };
  const inline = (expression: string): Task =>
    make("INLINE", "inline", {
      ...values,
      evaluatorType: dice.pick(["graaljs", "javascript"]),
      expression,
    });
  const jq = (queryExpression: string): Task =>
    make("JSON_JQ_TRANSFORM", "jq", { ...values, queryExpression });
  const lambda = (scriptExpression: string): Task =>
    make("LAMBDA", "lambda", { ...values, scriptExpression });
  const failing = (): Task =>
    dice.weighted([
      [2, () => inline("(function () { throw new Error('no'); })()")],
      [1, () => lambda("return $.absent.field;")],
      [1, () => jq('error("no")')],
    ]);
  return dice.weighted([
    [3, () => make("SET_VARIABLE", "set", { [dice.pick(["v", "w"])]: variable(place) })],
    [3, () => inline(dice.pick(["$.n + 1", "({ v: $.n * 2, s: 'x' })", "[$.n, 1.5]", "$.n > 1"]))],
    [1, () => lambda(dice.pick(["return { v: $.n };", "return $.n + 'x';"]))],
    [2, () => jq(dice.pick(["{ v: .n }", ".p", ".n, 5", "[.n, .p]"]))],
    [1, () => make("NOOP", "noop", parameters(place))],
    [
      1,
      () => ({
        ...make("EVENT", "event", parameters(place)),
        sink: dice.pick(["conductor", "conductor:named"]),
      }),
    ],
    [0.7, () => ({ ...failing(), ...mayFail(place) })],
  ]);
}

export function httpTask(place: Place): Task {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "HTTP", "http");
  const path = dice.pick(["echo", "echo", "echo", "text", "empty", "fail"]);
  const request = {
    uri: `${MOCK_ORIGIN}/${path}?n=\${workflow.input.n}`,
    method: "GET",
    ...dice.maybe(0.5, { method: "POST", body: { word: "${workflow.input.word}" } }),
  };
  if (!place.isParallel && dice.chance(0.3)) defineTask(draft, task.name);
  return {
    ...task,
    inputParameters: dice.chance(0.7) ? { http_request: request } : request,
    ...(path === "fail" && mayFail(place)),
  };
}

export function timedWait({ draft }: Place): Task {
  return { ...newTask(draft, "WAIT", "wait"), inputParameters: { duration: "1s" } };
}

export function terminateTask(place: Place): Task {
  const { dice } = place.draft;
  return {
    ...newTask(place.draft, "TERMINATE", "terminate"),
    inputParameters: {
      terminationStatus: dice.pick(["COMPLETED", "COMPLETED", "FAILED", "FAILED", "TERMINATED"]),
      ...dice.maybe(0.5, { terminationReason: "ended for ${workflow.input.word}" }),
      ...dice.maybe(0.6, { workflowOutput: { v: parameter(place) } }),
    },
  };
}

function dynamicTask(place: Place): Task {
  const task = newTask(place.draft, "DYNAMIC", "dynamic");
  const name = `${task.name}_chosen`;
  defineTask(place.draft, name, place.draft.dice.maybe(0.3, { inputTemplate: { t: 1 } }));
  return {
    ...task,
    dynamicTaskNameParam: "which",
    inputParameters: { which: name, ...parameters(place) },
    ...place.draft.dice.maybe(0.15, { optional: true }),
  };
}

/** Conductor would put the variables into themselves, and then fail to store them. */
function variable(place: Place): unknown {
  const value = parameter(place);
  return JSON.stringify(value).includes("${workflow.variables}")
    ? "${workflow.variables.v}"
    : value;
}

function mayFail({ draft, isParallel }: Place): Fields {
  return { optional: isParallel || draft.dice.chance(0.5) };
}

function timer({ draft: { dice } }: Place): Fields {
  const timeoutPolicy = dice.pick(["RETRY", "TIME_OUT_WF"]);
  return dice.pick([
    { responseTimeoutSeconds: 2 },
    { timeoutSeconds: 2, responseTimeoutSeconds: 2, timeoutPolicy },
    { pollTimeoutSeconds: 1, timeoutPolicy },
    { retryCount: 2, retryDelaySeconds: 1, retryLogic: "EXPONENTIAL_BACKOFF" },
    { retryCount: 2, retryDelaySeconds: 1, retryLogic: "LINEAR_BACKOFF" },
  ]);
}
