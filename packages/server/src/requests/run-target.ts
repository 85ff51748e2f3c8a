import { AppError } from "../base/errors.ts";
import type { RunTarget } from "../workflows/runs/domain/run-request.ts";

/**
 * What a request wants to run: a workflow by its name, or a definition that it brings along.
 *
 * @throws AppError invalid_argument: not exactly one of both
 */
export function runTargetOf(request: {
  readonly workflow: string | undefined;
  readonly version: number | undefined;
  readonly definition: unknown;
}): RunTarget {
  const { workflow, version, definition } = request;
  if (workflow !== undefined && definition === undefined) return { workflow, version };
  if (workflow === undefined && definition !== undefined && version === undefined) {
    return { definition };
  }
  const given = Object.entries(request).filter(([, value]) => value !== undefined);
  const got = given.length === 0 ? "none of them" : given.map(([name]) => name).join(" and ");
  throw new AppError(
    "invalid_argument",
    `A run needs either workflow, with or without version, or definition, got ${got}.`,
    { field: "workflow" },
  );
}
