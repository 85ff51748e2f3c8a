/** The source of risks for tripped circuit breakers, of jobs and of steps. */
import { resetCommand } from "../../limits/domain/reset-command.ts";
import { breakerList } from "../../limits/store/breaker.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";

export const TRIPPED_BREAKERS: RiskSource = {
  kinds: ["breaker_tripped"],
  explains: ["job", "run"],
  find: async (db, query) =>
    (await breakerList(db, query)).map(({ trippedAt, nextProbeAt, lastError, ...breaker }) => ({
      kind: "breaker_tripped",
      ...breaker,
      name: breaker.limit,
      since: trippedAt,
      message: `The next probe is due at ${nextProbeAt.toISOString()}.`,
      detail: lastError,
      repairs: [{ summary: "If the cause is fixed, resume at once", ...resetCommand(breaker) }],
    })),
};
