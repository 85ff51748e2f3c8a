import { warn, type RunNotices } from "../../runs/domain/unresolved.ts";

/** Says why a child ends with its old failure, although its parent has continued it. */
export function warnOfRefusal(state: RunNotices, refusal: Error): void {
  warn(state, `This run has refused the retry of its parent. ${refusal.message}`);
}
