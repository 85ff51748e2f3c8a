/** The timed work of workflows, described for engine/background/dispatch/due-batches.ts. */
import { RUN_BATCH_MAX } from "../base/limits.ts";
import type { Database } from "../db/db.ts";
import type { DueWork } from "../engine/background/dispatch/due-batches.ts";
import { failWaking, fireDueTimers } from "./decisions/transactions/fire-timers.ts";
import { outgoingNextDue } from "./mailboxes/store/run-outgoing.ts";
import { relayDue } from "./messages/transactions/relay-outgoing.ts";
import { timerNextDue } from "./runs/store/timer.ts";
import type { RunDependencies } from "./runs/transactions/run-dependencies.ts";

/** Messages between runs in one pass of the loop. Small, because each needs a transaction of its own. */
const RELAYED_BATCH_MAX = 50;

/** Advances the runs whose timers are due. */
export function timerFiring(db: Database, runs: RunDependencies): DueWork {
  return {
    loop: "timers",
    noun: "run",
    batchMax: RUN_BATCH_MAX,
    index: "timer_due",
    next: (most, among) => timerNextDue(db, most, among),
    take: (most, among) => fireDueTimers(db, runs, most, among),
    fail: (id, error) => failWaking(db, runs, id, error),
  };
}

/** Carries out the steps of functions that send to another run, or wait for one. */
export function messageRelay(parts: Parameters<typeof relayDue>[0]): DueWork {
  return {
    loop: "messages",
    noun: "message",
    batchMax: RELAYED_BATCH_MAX,
    index: "run_outgoing_due",
    next: (most, among) => outgoingNextDue(parts.db, most, among),
    take: (most, among) => relayDue(parts, most, among),
  };
}
