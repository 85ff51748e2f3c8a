/** The part of the fetch client that is about jobs. */
import { JobFailedError, BatonError, lacksDefinition, refuse } from "../base/errors.ts";
import { taggedJson } from "../base/json-text.ts";
import { invalidInput } from "../base/schema.ts";
import { SECRET_BEGIN, withReferences } from "../base/secret.ts";
import { shown } from "../base/shown.ts";
import { arrivingInput } from "../jobs/arriving-input.ts";
import {
  readEnqueueOptions,
  toWireDebounce,
  type EnqueueOptions,
} from "../jobs/enqueue-options.ts";
import { readJobChange, readJobKey, type JobKey } from "../jobs/job-change.ts";
import type { JobHandle } from "../jobs/job-handle.ts";
import { optionsAt } from "../jobs/option-table.ts";
import { pickOptions } from "../jobs/option.ts";
import { isTask, stepsOf, type Task } from "../jobs/task.ts";
import type { Job, JobState } from "../jobs/views.ts";
import { checkText } from "../transport/check-message.ts";
import { bytesOf, toBase64 } from "../values/bytes.ts";
import { CHANGING } from "../portable/calling-handler.ts";
import { withFollowUpKey } from "./follow-up-key.ts";
import type { Http } from "./http.ts";
import type { Named } from "./named.ts";
import { streamsAt } from "./read-stream.ts";
import { bodyOf, newId, queryOf, segment } from "./request-text.ts";
import { toJob } from "./views.ts";
import { waitWithin } from "./watchdog.ts";

export interface FetchJobHandle<Output = unknown> extends Omit<JobHandle<Output>, "logs"> {}

type Submitted = Pick<JobHandle, "id" | "isDuplicate" | "state">;

interface NewJob {
  readonly task: Task | Named<unknown> | string;
  readonly input: unknown;
}

const FINAL: readonly JobState[] = ["succeeded", "dead", "cancelled"];

export async function enqueue<Output>(
  http: Http,
  { task, input }: NewJob,
  given: EnqueueOptions = {},
): Promise<FetchJobHandle<Output>> {
  const options = readEnqueueOptions(given);
  const own = isTask(task) ? task : undefined;
  const name = nameOf(task);
  const isJson = /^(?:application\/json)?$/i.test(options.inputContentType ?? "");
  if (isJson && input instanceof Uint8Array)
    refuse("input must be JSON; to send bytes, set the option inputContentType");
  const bytes = isJson ? undefined : inputBytes(input);
  const json = bytes ? `"${toBase64(bytes)}"` : taggedJson("input", input ?? null);
  const validation =
    own !== undefined && stepsOf(own).schema !== undefined
      ? await stepsOf(own).validate(bytes ?? arrivingInput(own, json))
      : undefined;
  if (validation?.kind === "invalid") throw invalidInput(name, validation);
  const fields = {
    ...options,
    task: name,
    queue: options.queue ?? own?.queue,
    debounce: toWireDebounce(options.debounce),
    // The input is sent in the stored form. A browser cannot name this SDK in a header, so the server would escape the input again.
    fillSecrets: json.includes(SECRET_BEGIN) || undefined,
    requestId: newId(),
  };
  const texts = { input: withReferences(json, options.fillSecrets === true) };
  const content = () => bodyOf({ ...fields, ...CHANGING, requestId: undefined }, texts);
  const submitted = await withFollowUpKey(
    "job",
    options.idempotencyKey,
    content,
    (idempotencyKey) => {
      const body = bodyOf({ ...fields, idempotencyKey }, texts);
      const submit = () => http.call<Submitted>("POST", "/jobs", { body });
      return submit().catch(async (error: unknown) => {
        if (own === undefined || !lacksDefinition(error, "task")) throw error;
        await http.call("PUT", `/tasks/${segment("task", name)}`, { body: definitionOf(own) });
        return submit();
      });
    },
  );
  return jobHandle<Output>(http, submitted);
}

export async function findJob<Output>(
  http: Http,
  task: NewJob["task"],
  key: JobKey,
): Promise<FetchJobHandle<Output> | undefined> {
  const path = `/jobs/find${queryOf({ task: nameOf(task), ...readJobKey(key) })}`;
  const { jobId, state } = await http.call<{ jobId: string | null; state: JobState }>("GET", path);
  return jobId === null
    ? undefined
    : jobHandle<Output>(http, { id: jobId, state, isDuplicate: false });
}

function nameOf(task: NewJob["task"]): string {
  const name = typeof task === "string" ? task : isTask(task) ? task.name : task?.named;
  checkText("task", name);
  return name;
}

export function jobHandle<Output>(
  http: Http,
  { id, isDuplicate, state }: Submitted,
): FetchJobHandle<Output> {
  const path = `/jobs/${segment("jobId", id)}`;
  const handle: FetchJobHandle<Output> = {
    ...{ id, isDuplicate, state },
    stream: streamsAt(http, path),
    get: async () => toJob(await http.call<Job<Output>>("GET", path)),
    async *watch({ signal } = {}) {
      for await (const job of http.events<Job<Output>>(() => `${path}/events`, { signal })) {
        yield toJob(job);
        if (FINAL.includes(job.state)) return;
      }
    },
    result: (options = {}) =>
      waitWithin(options, { missing: `job ${id} has not ended`, jobId: id }, async (signal) => {
        for await (const job of handle.watch({ signal })) {
          if (job.state === "succeeded" && job.result !== undefined)
            return http.reader.exact("result", job.result);
          if (FINAL.includes(job.state)) throw new JobFailedError(job);
        }
        throw signal.reason;
      }),
    cancel: async (reason) => {
      const body = bodyOf({ reason });
      const answer = await http
        .call<{ state: "cancelled" | "running" }>("POST", `${path}/cancel`, { body })
        .catch((error: unknown) => unlessCancelled(error, () => handle.get()));
      return answer?.state ?? "cancelled";
    },
    change: async (change, reason) => {
      const body = bodyOf({ ...readJobChange(change), reason });
      // If the job had run and failed meanwhile, a repeated "run now" would skip a second delay.
      await http.call("POST", `${path}/change`, { body, isRepeatable: false });
    },
    delete: async () => void (await http.call("DELETE", path)),
  };
  return handle;
}

/** Throws the error of a cancel, unless it only says that an earlier try has succeeded. */
export async function unlessCancelled(
  refusal: unknown,
  get: () => Promise<{ readonly state: string }>,
): Promise<undefined> {
  const isRepeat = refusal instanceof BatonError && refusal.details["mayHaveHappened"] === true;
  if (!isRepeat || !refusal.code.endsWith("_finished")) throw refusal;
  if ((await get().catch(() => undefined))?.state !== "cancelled") throw refusal;
  return undefined;
}

function definitionOf(task: Task): string {
  const { description, notify, inputSchema } = task;
  const limits = task.limits?.map(({ name = "limit", permits, weight, ...limit }) => ({
    ...limit,
    ...{ name, permits: permits?.toString(), weight: weight?.toString() },
  }));
  const options = pickOptions(optionsAt("task"), task);
  return bodyOf({ ...options, description, notify, inputSchema, limits });
}

function inputBytes(input: unknown): Uint8Array {
  if (input instanceof Uint8Array) return input;
  if (typeof input !== "string")
    refuse(`input with a content type must be a Uint8Array or a string, got ${shown(input)}`);
  checkText("input", input);
  return bytesOf(input);
}
