/**
 * A function validates its input inside the handler of its job, so the worker sees the refusal as an ordinary `Fatal`. The mark tells the
 * worker that none of the user's code has run. An error with the same code from the function's body must not send the run to another version.
 * An input that is refused for a large integer has the mark too, because another version of the task may have the option for it.
 */
const refusals = new WeakSet<Error>();

export function asRefusedInput(error: Error): Error {
  refusals.add(error);
  return error;
}

export function isRefusedInput(error: unknown): boolean {
  return error instanceof Error && refusals.has(error);
}
