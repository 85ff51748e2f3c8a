/** Code that runs around every submit of a client, and around every attempt of a worker. */
import { BatonError } from "../base/errors.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { StepContext } from "../functions/workflow-context.ts";
import type { HandlerContext } from "../jobs/context.ts";
import type { EnqueueOptions } from "../jobs/enqueue-options.ts";

/** In a list, the first one is the outermost. */
export interface Middleware {
  readonly enqueue?: EnqueueMiddleware | undefined;
  readonly run?: RunMiddleware | undefined;
  readonly step?: StepMiddleware | undefined;
}

/**
 * Runs around the jobs of one submit. Call `next` once, with the same jobs in their order, or throw to refuse them all. An
 * option that is left out stays; `undefined` removes it. From that call on, the
 * caller gets the outcome of `next`, whatever the middleware returns or throws: an accepted job never looks refused.
 */
export type EnqueueMiddleware = (
  jobs: readonly PendingJob[],
  context: { readonly namespace: string },
  next: (jobs?: readonly PendingJob[]) => Promise<readonly AcceptedJob[]>,
) => unknown;

/**
 * Runs around the validator and the handler. Call `next` at most once. What the middleware returns or throws is the outcome of
 * the attempt; `undefined` keeps that of `next`. The attempt lasts until `next` has ended.
 */
export type RunMiddleware = (
  input: unknown,
  ctx: HandlerContext,
  next: (input?: unknown) => Promise<unknown>,
) => unknown;

/**
 * Runs around each attempt of a step or compensation whose code runs in the worker, and never in a replay. Call `next` once, or
 * throw to fail the attempt. If `next` fails, an error of the middleware replaces its error. Once it has succeeded, its result counts.
 */
export type StepMiddleware = (step: StepInfo, next: () => Promise<unknown>) => unknown;

export interface StepInfo extends StepContext {
  /** With its number, such as `poll~2`; for a compensation, such as `charge.compensate`. */
  readonly name: string;
  readonly workflow: string;
  readonly runId: string;
}

/** A job that is about to be submitted. */
export interface PendingJob {
  readonly task: string;
  /** JSON, or bytes with `options.inputContentType`. */
  readonly input: unknown;
  readonly options: EnqueueOptions;
}

export interface AcceptedJob {
  /** Empty for a call with `tx`: the job does not exist yet. */
  readonly jobId: string;
  /** An idempotency key or a unique key led to an earlier job. */
  readonly isDuplicate: boolean;
}

const NAMES = optionNames<Middleware>({ enqueue: true, run: true, step: true });

/** @throws BatonError invalid_argument */
export function checkMiddleware(middleware: readonly Middleware[]): void {
  const isValid = (one: Middleware): boolean =>
    typeof one === "object" &&
    one !== null &&
    [one.enqueue, one.run, one.step].every(
      (part) => part === undefined || typeof part === "function",
    );
  if (!Array.isArray(middleware) || !middleware.every(isValid)) {
    const message = `middleware must be an array of objects with the functions enqueue, run or step, got ${shown(middleware)}`;
    throw new BatonError("invalid_argument", message, { option: "middleware" });
  }
  for (const one of middleware as readonly Middleware[]) checkOptionNames(one, NAMES);
}

/** One part of each middleware that has it. */
export function layersOf<Part extends keyof Middleware>(
  middleware: readonly Middleware[],
  part: Part,
): readonly NonNullable<Middleware[Part]>[] {
  checkMiddleware(middleware);
  return middleware.flatMap((one) => (one[part] === undefined ? [] : [one[part]]));
}
