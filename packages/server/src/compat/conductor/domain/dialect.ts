/** Conductor's rules for the decider, which still runs the executions that 0.1.0 has started from its translations. */
import { EVENT_TASK, SYSTEM_QUEUE } from "../../../engine/domain/new-job.ts";
import { FATAL_TIMEOUT } from "../../../engine/domain/retry.ts";
import {
  NATIVE_RULES,
  type Dialect,
  type Extensions,
  type Translations,
} from "../../../workflows/domain/dialect.ts";
import type { Program } from "../../../workflows/domain/program.ts";
import { branchOptions, COMPUTATIONS, isFinalError, taskOutput } from "./computations.ts";
import { hasFailureWorkflow } from "./failure.ts";
import { isBranch } from "./forked-tasks.ts";
import { outlineOf, translateGiven } from "./given-workflow.ts";
import { FORKED_WITHOUT_DEFINITION, WITHOUT_DEFINITION } from "./task-definition.ts";

/** With the usual pauses between them, these take days. */
const FAILURE_ATTEMPTS_MAX = 100;

const EXTENSIONS: Extensions = {
  compute: (name, input, facts) => COMPUTATIONS[name](input, facts),
  jobOptions: branchOptions,
  isFinalError: ({ code }, isOfChild) => isFinalError(code, isOfChild),
  failureJob: ({ onFailure, onFailureCompute }, end, { id, depth }) => {
    if (onFailure === undefined || onFailureCompute === undefined || !hasFailureWorkflow(end))
      return undefined;
    const input = JSON.stringify({ failedRunId: id, depth: depth + 1 });
    return { task: EVENT_TASK, queue: SYSTEM_QUEUE, maxAttempts: FAILURE_ATTEMPTS_MAX, input };
  },
};

const NATIVE: Dialect = { ...EXTENSIONS, ...NATIVE_RULES };

const CONDUCTOR: Dialect = {
  ...EXTENSIONS,
  outputOf: (ended, step) => taskOutput(ended, step.outputAs),
  taskDefaults: (isForked) => (isForked ? FORKED_WITHOUT_DEFINITION : WITHOUT_DEFINITION),
  isRunTimeout: (error) => error?.code === FATAL_TIMEOUT,
  // Steps of a case that was not chosen are skipped too, and pass nothing on.
  isPassedOver: (step) => step.case === undefined,
  isTimeoutSuccess: true,
  hasOutputWhenIgnored: true,
  isAbsentNull: true,
  hasErrorOfItem: true,
  isRepairPlain: true,
  isReopenedByChild: true,
};

export function dialectOf({ dialect }: Program): Dialect {
  return dialect === "conductor" ? CONDUCTOR : NATIVE;
}

export const CONDUCTOR_TRANSLATIONS: Translations = {
  dialectOf,
  outlineOf,
  translateChild: (given) => {
    const translated = translateGiven(given);
    if (translated.kind === "problems") return translated;
    return { kind: "workflow", definition: translated.definition, isBranch: isBranch(given) };
  },
};
