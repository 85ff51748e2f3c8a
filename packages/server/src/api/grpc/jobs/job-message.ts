/** From views of jobs to messages: payloads become bytes. */
import { Job, type LogLine } from "@baton/sdk/contract";
import type {
  AttemptView,
  JobEventView,
  JobView,
  LogLineView,
} from "../../../engine/jobs/domain/job-view.ts";
import { type Fields, toMessage } from "../serve.ts";
import { inputToBytes } from "../../../requests/input-bytes.ts";

/** The message of a job; its attempts only where they were asked for. */
export function jobMessage(job: JobView, attempts?: readonly AttemptView[]): Job {
  const { result, progress } = job;
  return toMessage(Job, {
    ...job,
    input: inputBytes(job),
    result: bytesOf(result),
    progress: bytesOf(progress),
    checkpoint: bytesOf(job.checkpoint),
    attempts,
  });
}

/** The message for a state change of a job. It has only the id, task, queue, state and attempt. */
export function jobEventMessage(event: JobEventView): Job {
  return toMessage(Job, { ...event, id: event.jobId });
}

/** A job's input as the bytes that were submitted; none where payloads were not asked for. */
export function inputBytes(job: JobView): Buffer {
  return inputToBytes(job.input ?? "", job.inputContentType);
}

export function logLineMessage(line: LogLineView): Fields<LogLine> {
  return { ...line, fields: bytesOf(line.fields) };
}

function bytesOf(text: string | undefined): Buffer | undefined {
  return text === undefined ? undefined : Buffer.from(text);
}
