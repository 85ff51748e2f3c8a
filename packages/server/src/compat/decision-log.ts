/**
 * One flat line of JSON for each access decision about a call of the compatibility services, as the log queries of their users
 * expect. The audit log itself, with its hashes, is written besides.
 */
import { appendFileSync, mkdirSync } from "node:fs";
import path from "node:path";

import { requestOf } from "../api/grpc/entrance-request.ts";
import type { CallEnd, MethodContext, WatchCall } from "../api/grpc/methods.ts";
import type { CompatibilityWatchOptions } from "../api/compatibility.ts";
import { AppError } from "../base/errors.ts";

type Write = (line: string) => void;

/** @returns a watcher that also logs the calls of these services, if the settings ask for that */
export function withDecisionLog(
  { watch, logger, settings: { access, audit, compatibility } }: CompatibilityWatchOptions,
  services: readonly string[],
): WatchCall | undefined {
  const target = compatibility.decisionLog ?? (audit === "database" ? "off" : audit);
  if (access === undefined || audit === undefined || target === undefined || target === "off") {
    return watch;
  }
  const write = writerOf(target, logger);
  return (method, call) => {
    const next = watch?.(method, call);
    if (!services.some((service) => method.startsWith(`/${service}/`))) return next;
    const client = requestOf(call).from?.peer;
    return (end) => {
      next?.(end);
      const common = { ts: new Date().toISOString(), method, client };
      decisionsOf(end)
        .then((decisions) => {
          for (const one of decisions) write(`${JSON.stringify({ ...one, ...common })}\n`);
        })
        .catch((err: unknown) => logger.error({ err }, "an access decision was not logged"));
    };
  };
}

async function decisionsOf({ operations, error }: CallEnd): Promise<readonly object[]> {
  const refusal = error instanceof AppError ? error : undefined;
  const code = refusal?.code;
  if (operations === undefined) {
    if (code !== "unauthenticated") return [];
    const isMissing = refusal?.details["reason"] === "missing";
    const msg = `Authentication failed: ${isMissing ? "missing" : "invalid"} token`;
    const reason = isMissing ? "no_token" : "invalid_token";
    return [{ level: "warn", logger: "audit", msg, reason }];
  }
  const { name, roles } = await operations.whoAmI();
  const who = { user_id: name, roles };
  const known = { level: "info", logger: "audit", msg: "Authentication successful", ...who };
  // Such a request may be refused before its permission is looked at.
  if (code === "invalid_argument") return [known];
  const decision =
    code === "permission_denied" || code === "namespace_not_found"
      ? { level: "warn", logger: "rbac-audit", msg: "Authorization failed: permission denied" }
      : { level: "info", logger: "rbac-audit", msg: "Authorization successful" };
  return [known, { ...decision, ...who }];
}

/** What a file does not take goes to standard output. */
function writerOf(target: string, logger: MethodContext["logger"]): Write {
  if (target === "stdout" || target === "stderr") return (line) => void process[target].write(line);
  let isFailing = false;
  const write: Write = (line) => {
    try {
      if (line === "" || isFailing) mkdirSync(path.dirname(target), { recursive: true });
      appendFileSync(target, line, { mode: 0o600 });
      isFailing = false;
    } catch (err) {
      if (!isFailing) logger.warn({ err }, `cannot write to ${target}; using standard output`);
      isFailing = true;
      process.stdout.write(line);
    }
  };
  // Creates the file, so that a target that cannot be written is reported at the start.
  write("");
  return write;
}
