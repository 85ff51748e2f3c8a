/** Enqueue middleware of plugins. It runs after access control and before any statement, for submits through all APIs. */
import { hasOpaqueForm } from "@baton/sdk/internal";
import type { PendingJob } from "@baton/sdk";
import { aroundEnqueue, type EnqueueLayer } from "@baton/sdk/contract";

import { reasonOf } from "../base/error-reason.ts";
import { readJson } from "../base/json/exact-json.ts";
import type { AroundSubmit, JobSpec } from "../engine/jobs/domain/job-spec.ts";
import { bodyText, jobOfBody } from "./job-of-body.ts";
import type { RunningPlugin } from "./running-plugin.ts";

const PART = "enqueue middleware";

/** @returns undefined without such middleware */
export function aroundSubmit(plugins: readonly RunningPlugin[]): AroundSubmit | undefined {
  const layers = plugins.flatMap(layersOf);
  if (layers.length === 0) return undefined;
  return (namespace, specs, submit) => {
    // Middleware cannot be given an input that is not JSON. It is skipped, which is safe because the submit then refuses all the jobs.
    if (specs.some(isMalformed)) return submit(specs);
    const jobs = specs.map(toPendingJob);
    // Taken now, because middleware may change jobs in place.
    const before = jobs.map(textOf);
    return aroundEnqueue(layers, jobs, namespace, async (changed) =>
      submit(
        changed.map((job, index) => {
          const [spec, text] = [specs[index], textOf(job)];
          if (spec !== undefined && text === before[index]) return spec;
          const { traceParent, startedBy, fallback, waitedMs, isInOrder, mayLackLimitKey } =
            spec ?? {};
          const hidden = { traceParent, startedBy, fallback, waitedMs, isInOrder, mayLackLimitKey };
          return { ...jobOfBody(Buffer.from(text)), ...hidden };
        }),
      ),
    );
  };
}

function layersOf(plugin: RunningPlugin): readonly EnqueueLayer[] {
  return (plugin.extensions.middleware ?? []).flatMap(({ enqueue }) =>
    enqueue === undefined
      ? []
      : {
          enqueue: (jobs, context, next) => plugin.call(PART, () => enqueue(jobs, context, next)),
          fault: (problem) => plugin.error(PART, `it ${problem}`),
          onLateError: (error) => plugin.logger.warn(`${reasonOf(error)} (the jobs were accepted)`),
        },
  );
}

function isMalformed({ input, inputContentType }: JobSpec): boolean {
  try {
    if (inputContentType === undefined) JSON.parse(input);
    return false;
  } catch {
    return true;
  }
}

function toPendingJob(spec: JobSpec): PendingJob {
  const { task, input, isInOrder: _order, mayLackLimitKey: _lacks, ...others } = spec;
  const {
    traceParent: _trace,
    startedBy: _by,
    fallback: _fallback,
    waitedMs: _waited,
    followsAllJobs: _follows,
    ...options
  } = others;
  const isJson = options.inputContentType === undefined || hasOpaqueForm(input);
  return {
    task,
    input: isJson ? readJson(input) : Buffer.from(input, "base64"),
    options: structuredClone(options),
  };
}

function textOf({ task, input, options }: PendingJob): string {
  return bodyText({ ...options, task, input });
}
