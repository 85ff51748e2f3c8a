/** Conductor's rules for the decider, which still runs the executions that 0.1.0 has started from its translations. */
import { FATAL_TIMEOUT } from "../../../engine/jobs/domain/retry.ts";
import {
  NATIVE_RULES,
  type Dialect,
  type Extensions,
} from "../../../workflows/definitions/domain/dialect.ts";
import type { Program } from "../../../workflows/definitions/domain/program.ts";
import { branchOptions, COMPUTATIONS, isFinalError, taskOutput } from "./computations.ts";
import { failureJob } from "../domain/failure.ts";
import { WITHOUT_DEFINITION } from "../domain/task-definition.ts";

/** In a dynamic fork, Conductor tries a task without a definition only once. */
const FORKED_WITHOUT_DEFINITION = { ...WITHOUT_DEFINITION, maxAttempts: 1 };

const EXTENSIONS: Extensions = {
  compute: (name, input, facts) => COMPUTATIONS[name](input, facts),
  jobOptions: branchOptions,
  isFinalError: ({ code }, isOfChild) => isFinalError(code, isOfChild),
  failureJob,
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
