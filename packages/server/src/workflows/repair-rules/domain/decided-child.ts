/**
 * The warnings of a child run that cannot follow its parent's retry, because it refuses the retry or because its server is too old.
 *
 * A parent's retry stores the decisions in its failed children, and any server may continue those children later. A server of 0.4 ignores
 * all decisions in a child graph, and the decisions about random values in a child function. It would keep a refunded charge, or repeat the
 * charge under its refunded key. So such a child is stored with `needsNewerServer: true`, and a trigger on `baton.timer` keeps that server
 * from taking the timer that continues the child. The child waits meanwhile, and has a warning that says why.
 */
import {
  warn,
  withdrawWarnings,
  type RunNotices,
  type WarningTopic,
} from "../../runs/domain/unresolved.ts";

const TEXT =
  "The retry of a parent run has stored decisions in this run. A server of release 0.4 cannot follow them, so the run goes on only on a newer server.";

const TOPIC: WarningTopic = { name: "decided_child" };

/** Call it when a child is stored with `needsNewerServer`. */
export function warnOfNewerServer(state: RunNotices): void {
  warn(state, TEXT, TOPIC);
}

/** Call it when a child's stored decisions are used or discarded. */
export function withdrawNewerServerWarning(state: RunNotices): void {
  withdrawWarnings(state, TOPIC);
}

/** Says why a child ends with its old failure, although its parent has continued it. */
export function warnOfRefusal(state: RunNotices, refusal: Error): void {
  warn(state, `This run has refused the retry of its parent. ${refusal.message}`);
}
