import { AppError } from "../../../base/errors.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { opaqueRefusal } from "./opaque-input.ts";

/**
 * Why a run cannot start with an input, whatever its schema says. `isValidated` says that the caller has run the validator of the
 * workflow's input.
 */
export function inputRefusal(
  program: Program | undefined,
  workflow: string,
  { input, isValidated }: { readonly input: string; readonly isValidated?: boolean | undefined },
): AppError | undefined {
  if (program?.needsValidator !== true || isValidated === true)
    return opaqueRefusal(program, workflow, input);
  const message =
    `Workflow ${workflow} relies on an input validator that the server cannot run. Start it with its workflow object in the TypeScript SDK. ` +
    "Or give the input to a first task that has the same validator, and let the other steps read that task's output.";
  return new AppError("invalid_input", message, { field: "input" });
}
