/** How transactions that start runs have their inputs checked. */
import type { AppError } from "../errors.ts";

export interface RunInput {
  readonly workflow: string;
  /** The `inputSchema` of its program. Undefined: any input fits. */
  readonly schema: unknown;
  /** JSON text. */
  readonly input: string;
  /** The definition came with the run: a schema that cannot be used refuses it. That of a stored one checks nothing. */
  readonly isNew?: boolean | undefined;
}

export interface RunInputParts {
  /**
   * For each run its input with the schema's defaults, or why it is refused: invalid_input, input_check_timed_out,
   * payload_too_large. All runs of one call share one time limit.
   *
   * @throws AppError resource_exhausted: too many slow checks of the namespace are waiting
   */
  readonly checkInputs: (
    namespaceId: number,
    runs: readonly RunInput[],
  ) => Promise<readonly (string | AppError)[]>;
}
