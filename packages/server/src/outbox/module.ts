/** Takes the entries of an outbox in the server's own database (ADR 23). */
import type { Access, AccessOptions } from "../access/module.ts";
import { readOrder } from "../app/dispatch/read-order.ts";
import type { Entrance } from "../app/entrance.ts";
import type { AppError } from "../base/errors.ts";
import type { Caller, Permission } from "../base/scope.ts";
import { outboxProblem } from "../db/application/outbox-proof.ts";
import { withRetry } from "../db/retry.ts";
import { atStart } from "../engine/core.ts";
import { historyDays, untilDone } from "../engine/background/dispatch/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { every, provide, type Module } from "../engine/server-module.ts";
import { Barrier } from "./dispatch/barrier.ts";
import { behindEntries, submitHolder, type Place } from "./dispatch/direct-calls.ts";
import { followEntries, type Entries } from "./dispatch/follow-entries.ts";
import { foreignEntries } from "./dispatch/foreign-entries.ts";
import { linesOf } from "./dispatch/lines.ts";
import { routeOf } from "./dispatch/route.ts";
import { POLL_MS_MAX, Taker } from "./dispatch/taker.ts";
import { CLOSED_RISK, ENTRY_RISKS, OUTDATED_RISK } from "./entry-risks.ts";
import {
  aliasPrune,
  outboxLast,
  outboxLocate,
  outboxLook,
  outboxIsIgnored,
} from "./store/outbox.ts";

const DAY_MS = 86_400_000;
const PERMISSIONS: readonly Permission[] = [
  "jobs:submit",
  "runs:start",
  "runs:signal",
  "runs:change",
  "app_events:emit",
];
const DEFAULT_CALLER: Caller = { name: "outbox", permissions: new Set(PERMISSIONS) };
/** Without access control, a program can give a secret to a built-in task. The same call must not be quarantined in a transaction. */
const LOCAL_CALLER: Caller = {
  ...DEFAULT_CALLER,
  permissions: new Set<Permission>([...PERMISSIONS, "workflows:change"]),
};

interface OutboxOptions extends AccessOptions, Pick<Place, "recallProgram"> {
  readonly outbox?: { readonly isOn?: boolean | undefined };
  readonly enterAs: Entrance["enterAs"];
  /** The refusal of a namespace that is known to have another home. */
  readonly elsewhere: (namespace: string) => AppError | undefined;
}

export async function outboxModule(
  { core, dispatch: { lanes } }: Engine,
  access: Access,
  { outbox = {}, access: control, enterAs, elsewhere, recallProgram }: OutboxOptions,
): Promise<Module> {
  const {
    db,
    stopping: { signal },
  } = core;
  const callerOf = callersOf(access, control === undefined ? LOCAL_CALLER : DEFAULT_CALLER);
  const taking = { isOn: outbox.isOn, isOnByDefault: control === undefined };
  if (outbox.isOn === undefined && (await atStart(core, () => outboxIsIgnored(db, taking)))) {
    core.logger.warn(
      { check: "outbox" },
      "This server does not take the entries of the outbox, so their jobs need a relay. Set BATON_OUTBOX=on, or off if a relay runs.",
    );
  }
  const problem = outbox.isOn !== false && (await atStart(core, () => outboxProblem(db)));
  if (problem) core.logger.warn({ check: "outbox" }, problem);
  const parts = { ...core, lanes };
  const lineOf = linesOf(parts);
  const taker = new Taker({
    look: (load) => outboxLook(db, taking, load),
    leave: foreignEntries(db, elsewhere),
    lineOf,
    routeOf: (namespace, role, line) =>
      routeOf(
        core,
        namespace,
        line,
        () => enterAs(callerOf(role), namespace),
        () => enterAs(DEFAULT_CALLER, namespace),
      ),
    signal,
  });
  const barrier = new Barrier({
    db,
    taker,
    lastOf: (namespace) => outboxLast(db, taking, namespace),
    keysOf: (namespaceId, intents) => readOrder(parts, { namespaceId, intents }),
    lineOf,
    signal,
  });
  core.outbox.wake = taker.wake;
  core.outbox.holdSubmit = submitHolder(barrier, lanes);
  const entries: Entries = {
    locate: (scope, id) => withRetry(db, () => outboxLocate(db, scope, id)),
    isTaking: () => taker.isTaking,
    stopping: signal,
  };
  let pass = Promise.resolve();
  return {
    operations: provide({}, {}),
    around: (wrapped, call) =>
      behindEntries(
        { barrier, lanes, recallProgram },
        wrapped,
        followEntries(entries, wrapped.scope, call),
      ),
    loops: {
      take_outbox: {
        ...every(POLL_MS_MAX, () => (pass = taker.passOnce())),
        rest: () => taker.rest(),
      },
    },
    risks: [ENTRY_RISKS, CLOSED_RISK, OUTDATED_RISK],
    prune: (pool, retention) => ({
      outbox_alias: () =>
        untilDone((limit) => aliasPrune(pool, Date.now() - historyDays(retention) * DAY_MS, limit)),
    }),
    // Waits for the current pass. Its error is ignored here, because the loop reports it.
    stop: () => pass.catch(() => undefined),
  };
}

/** Gives the same caller until its role changes, because the entrance caches by caller. */
function callersOf(
  { permissionsNow }: Access,
  withoutRole: Caller,
): (role: string | null) => Caller {
  let last: { role: string; caller: Caller; changed: AbortSignal } | undefined;
  return (role) => {
    if (role === null) return withoutRole;
    if (last?.role !== role || last.changed.aborted) {
      const { permissions, changed } = permissionsNow([role]);
      last = { role, changed, caller: { ...DEFAULT_CALLER, roles: [role], permissions } };
    }
    return last.caller;
  };
}
