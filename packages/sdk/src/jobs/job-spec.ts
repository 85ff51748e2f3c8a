/** Converts a producer's job requests and task definitions to wire messages. */
import { BatonError } from "../base/errors.ts";
import { taggedJson } from "../base/json-text.ts";
import { invalidInput, type Validation } from "../base/schema.ts";
import { SECRET_BEGIN, withReferences } from "../base/secret.ts";
import { shown } from "../base/shown.ts";
import { activeTraceParent } from "../base/tracing.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { TaskDefinition as WireTaskDefinition } from "../gen/baton/v1/worker.ts";
import { refuseTransactionIn } from "../outbox/misplaced.ts";
import { checkMessage, checkText } from "../transport/check-message.ts";
import {
  readEnqueueOptions,
  toWireDebounce,
  toWireRetryPolicy,
  type EnqueueOptions,
  type ReadEnqueueOptions,
} from "./enqueue-options.ts";
import { arrivingInput } from "./arriving-input.ts";
import { isJson } from "./from-wire.ts";
import { optionsAt } from "./option-table.ts";
import { pickOptions } from "./option.ts";
import { toWireLimit } from "./wire-limit.ts";
import { isTask, stepsOf, type Task } from "./task.ts";
import type { TaskDefinition } from "./views.ts";
import { toWireWants } from "./wants.ts";
import { refuseWorkflow } from "./wrong-target.ts";
import { callingJob } from "../transport/outage-wait.ts";

/** One job of a bulk or a stream. */
export interface JobRequest {
  /** A task, whose validator then checks the input, or a task's name. */
  readonly task: Task | string;
  /** @default null */
  readonly input?: unknown;
  readonly options?: EnqueueOptions | undefined;
}

/**
 * Checks one request and encodes it. It returns a promise only if the task's validator is asynchronous, which saves a bulk one `await` for
 * each job.
 *
 * @param details added to the error's details, for instance the index in a bulk
 * @throws BatonError invalid_input if the task's schema refuses the input, which an asynchronous validator reports by a rejection;
 *   invalid_argument for a bad option, or an input that is no JSON
 */
export function toJobSpec(
  request: JobRequest,
  details: Readonly<Record<string, unknown>> = {},
): JobSpec | Promise<JobSpec> {
  // A transaction on the request, as in `{ task, input, tx }`, would be ignored, and the job would exist even after a rollback.
  for (const name in request) {
    if (name === "task" || name === "input" || name === "options") continue;
    const value: unknown = Reflect.get(request, name);
    refuseTransactionIn("the request", { [name]: value });
  }
  const options = request.options ? readEnqueueOptions(request.options) : NO_OPTIONS;
  const task = taskName(request.task);
  checkText("task", task, details);
  checkMessage(options, "", details);
  // This copies the options that need no conversion, and is faster than a loop over the rows of option-table.ts.
  const spec = JobSpec.fromPartial<object>(options);
  spec.task = task;
  spec.input = encodeInput(task, request.input, options.inputContentType, details);
  spec.queue = options.queue ?? (isTask(request.task) ? request.task.queue : undefined) ?? "";
  spec.retry = toWireRetryPolicy(options.retry);
  spec.debounce = toWireDebounce(options.debounce);
  spec.traceParent = activeTraceParent() ?? "";
  spec.startedBy = callingJob();
  spec.wants = toWireWants(options);
  if (!isTask(request.task) || stepsOf(request.task).schema === undefined) return spec;
  // The validator gets the input as the worker will read it, for instance with a string in place of a `Date`.
  const arriving = isJson(options.inputContentType)
    ? arrivingInput(request.task, spec.input.toString("utf8"), details)
    : spec.input;
  const answer = stepsOf(request.task).validate(arriving);
  return answer instanceof Promise
    ? answer.then((validation) => validated(spec, validation, details))
    : validated(spec, answer, details);
}

/**
 * The last step before a job is sent. If its JSON contains `${secret.`, each `secret(name)` becomes a reference, and other such text is
 * escaped unless the caller has set `fillSecrets`. The result then has `fillSecrets`, so that the server does not escape it again.
 */
export function withSecrets(spec: JobSpec): JobSpec {
  if (!isJson(spec.inputContentType || undefined) || !spec.input.includes(SECRET_BEGIN))
    return spec;
  const input = Buffer.from(withReferences(String(spec.input), spec.fillSecrets === true));
  return { ...spec, input, fillSecrets: true };
}

const NO_OPTIONS: ReadEnqueueOptions = {};

function validated(
  spec: JobSpec,
  validation: Validation,
  details: Readonly<Record<string, unknown>>,
): JobSpec {
  if (validation.kind === "invalid") throw invalidInput(spec.task, validation, details);
  return spec;
}

/** The definition of a task as the server keeps it. */
export function toWireTaskDefinition(definition: Task | TaskDefinition): WireTaskDefinition {
  const { inputSchema, batch } = definition;
  const { requires, prefers, slots, ...options } = pickOptions(optionsAt("task"), definition);
  return {
    ...WireTaskDefinition.create(),
    // The options are copied unchanged, so that the check of the message sees a null and refuses it.
    ...options,
    queue: definition.queue ?? "",
    name: definition.name,
    description: definition.description ?? "",
    retry: toWireRetryPolicy(definition.retry),
    inputSchema: Buffer.from(JSON.stringify(inputSchema) ?? ""),
    wants: toWireWants({ requires, prefers, slots }),
    limits: definition.limits?.map(toWireLimit) ?? [],
    batch: batch && { size: batch.size, waitMs: batch.waitMs ?? 0, key: batch.key },
    notify: [...(definition.notify ?? [])],
    hasFailureHook: (isTask(definition) && stepsOf(definition).failureHook && true) || undefined,
  };
}

/** @throws BatonError invalid_argument */
export function taskName(task: Task | string): string {
  if (typeof task === "string") return task;
  if (isTask(task)) return task.name;
  refuseWorkflow(task);
  throw new BatonError(
    "invalid_argument",
    `expected a task made by task() or a task's name, got ${shown(task)}`,
  );
}

/** @throws BatonError invalid_argument */
export function encodeInput(
  task: string,
  input: unknown,
  contentType: string | undefined,
  details: Readonly<Record<string, unknown>>,
): Buffer {
  if (!isJson(contentType)) return encodeBytes(task, input, contentType, details);
  if (input instanceof Uint8Array) throw bytesWithoutType(input, { ...details, task });
  return Buffer.from(taggedJson("input", input ?? null, { ...details, task }));
}

/** Bytes need a content type. As JSON, they would become an object with a property for each byte. */
function bytesWithoutType(
  bytes: Uint8Array,
  details: Readonly<Record<string, unknown>>,
): BatonError {
  return new BatonError(
    "invalid_argument",
    `input must be JSON, got ${bytes.length} bytes; to send bytes, set the option inputContentType`,
    details,
  );
}

function encodeBytes(
  task: string,
  input: unknown,
  contentType: string | undefined,
  details: Readonly<Record<string, unknown>>,
): Buffer {
  if (typeof input === "string") {
    checkText("input", input, details);
    // Secrets are filled only into JSON. So this escapes nothing, and only removes the tags of `secret(name)`, which must not leak.
    return Buffer.from(withReferences(input, true));
  }
  // A copy: callers may refill their buffer before it is sent.
  if (input instanceof Uint8Array) return Buffer.from(input);
  throw new BatonError(
    "invalid_argument",
    `input of task "${task}" with content type ${contentType} must be a Uint8Array or a string, ` +
      `got ${shown(input)}`,
    { ...details, task },
  );
}
