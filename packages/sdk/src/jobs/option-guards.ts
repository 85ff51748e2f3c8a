/**
 * Makes a server refuse a job instead of ignoring one of its options.
 *
 * A server of release 0.4 ignores the gRPC fields that it does not know. Without `unique_scope`, it would answer a submit with the job of
 * another task, and the new job would never run. Without a retention, it would keep personal data for longer than the caller has asked. So
 * such a job also gets a suffix in `on_conflict`, which that server refuses. Its REST API refuses unknown fields anyway.
 */
import { BatonError } from "../base/errors.ts";
import type { TaskDefinition } from "../gen/baton/v1/worker.ts";

/** A job with both suffixes has them in this order. */
const SCOPE_GUARD = "_in_task";
const RETENTION_GUARD = "_with_retention";

interface Guarded {
  readonly onConflict: string;
  readonly uniqueKey?: string | undefined;
  readonly uniqueScope?: string | undefined;
  readonly retentionMs?: number | undefined;
  readonly deadRetentionMs?: number | undefined;
}

/** The suffixes that a job needs. Empty: every server knows its options. */
function guardsOf(spec: Omit<Guarded, "onConflict">): string {
  const scope = spec.uniqueScope === "task" && spec.uniqueKey ? SCOPE_GUARD : "";
  return hasRetention(spec) ? scope + RETENTION_GUARD : scope;
}

/** The last step before a job is sent by gRPC. An absent `onConflict` must stay absent, because idempotency keys compare it. */
export function withGuards<Spec extends Guarded>(spec: Spec): Spec {
  const guards = guardsOf(spec);
  return guards === "" ? spec : { ...spec, onConflict: spec.onConflict + guards };
}

/** The server's side of {@link withGuards}. */
export function withoutGuards<Spec extends Guarded>(spec: Spec): Spec {
  const { onConflict } = spec;
  if (onConflict.endsWith(RETENTION_GUARD))
    return withoutScopeGuard({ ...spec, onConflict: onConflict.slice(0, -RETENTION_GUARD.length) });
  return withoutScopeGuard(spec);
}

function withoutScopeGuard<Spec extends Guarded>(spec: Spec): Spec {
  if (!spec.onConflict.endsWith(SCOPE_GUARD)) return spec;
  return {
    ...spec,
    onConflict: spec.onConflict.slice(0, -SCOPE_GUARD.length),
    uniqueScope: "task",
  };
}

/** Throws the error of a submit. If an older server has refused a guard, the message says so instead of quoting the guard. */
export function explainGuardRefusal(error: unknown): never {
  if (!(error instanceof BatonError)) throw error;
  const isRefused = (guard: string): boolean =>
    new RegExp(`onConflict must be .*${guard}"`).test(error.message);
  const lacking = isRefused(RETENTION_GUARD)
    ? "the retention of a job"
    : isRefused(SCOPE_GUARD) && "unique keys that belong to their task";
  if (lacking === false) throw error;
  const message = `the server is too old for ${lacking}; upgrade it. Nothing was submitted`;
  throw new BatonError("route_not_found", message, {}, { cause: error });
}

/**
 * A task's definition has no field that could carry a guard. But a server answers with the definition that it has stored, and that shows
 * whether it knows retentions.
 *
 * @throws BatonError route_not_found
 */
export function requireRetentionStored(sent: TaskDefinition, stored: TaskDefinition): void {
  if (!hasRetention(sent) || hasRetention(stored)) return;
  const message = `the server is too old for the retention of a task, and has stored "${sent.name}" without it; upgrade the server, and put the task again`;
  throw new BatonError("route_not_found", message);
}

function hasRetention(one: Pick<Guarded, "retentionMs" | "deadRetentionMs">): boolean {
  return (one.retentionMs ?? one.deadRetentionMs) !== undefined;
}
