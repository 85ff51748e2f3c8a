/**
 * Decides who may hand a secret to a built-in task. Your own task decides what happens with a secret in its input. A built-in task does
 * what its input says: `jq` returns the value in capitals, and `http` sends it to any address. So the author of such an input can read
 * the secret.
 */
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { isPermitted, type Caller, type Permission } from "../../../base/scope.ts";
import { mayNameSecrets, secretNames } from "../../../base/secret-text.ts";
import { BUILT_IN_TASKS } from "./built-in-tasks.ts";

/**
 * Each of these reaches the value anyway: by a step of a workflow, as the task's worker, or by changing the secret's tasks. So a worker
 * can pass its secret on to `http`, and a key that only submits cannot.
 */
const READERS: readonly Permission[] = ["workflows:change", "workers:connect", "secrets:change"];

interface StoredJob {
  readonly task: string;
  /** In the stored form, or a template. */
  readonly input?: string | undefined;
}

/** Whether a job gives a secret to a built-in task. */
export function exposesSecret({ task, input = "" }: StoredJob): boolean {
  if (!BUILT_IN_TASKS.has(task)) return false;
  // `\u0024{secret.a}` names no secret as it stands, but would once a plugin or a template has parsed the input and written it again.
  const plain = input.replaceAll(/\\\\|\\u00([2-7][\da-f])/gi, (whole, code?: string) =>
    code === undefined ? whole : String.fromCodePoint(Number.parseInt(code, 16)),
  );
  return secretNames(input).length > 0 || secretNames(plain).length > 0;
}

/** Why a caller may not submit or define these jobs, or undefined if it may. */
export function secretUseRefusal(caller: Caller, jobs: readonly StoredJob[]): AppError | undefined {
  const job = jobs.find(exposesSecret);
  if (job === undefined || isReader(caller)) return undefined;
  return new AppError(
    "permission_denied",
    `Cannot give a secret to the built-in task ${show(job.task)}, which would let this caller read the secret. Use a task of your own, ` +
      `or start a workflow whose step has the reference, or use a key with one of ${READERS.join(", ")}.`,
  );
}

/**
 * The same for a run that brings its own definition, which needs only `runs:start`. Its steps can choose their tasks from data, so every
 * reference counts, also in Conductor's spelling. So does a step that takes a whole definition from data, which could have any reference.
 */
export function inlineSecretRefusal(caller: Caller, definition: unknown): AppError | undefined {
  if (isReader(caller)) return undefined;
  const text = JSON.stringify(definition ?? null);
  if (!mayNameSecrets(text) && !/workflow\.secrets\.|"definitionFrom":/.test(text))
    return undefined;
  return new AppError(
    "permission_denied",
    "Cannot start a run whose own definition refers to a secret, or takes a definition from data, which could let this caller read a " +
      `secret. Start a stored workflow, or use a key with one of ${READERS.join(", ")}.`,
  );
}

/** Whether a caller can get the values of secrets anyway. */
export function isReader(caller: Caller): boolean {
  return READERS.some((permission) => isPermitted(caller, permission));
}
