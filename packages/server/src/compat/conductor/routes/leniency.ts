/** Requests that Conductor refuses, and that programs of schema 0075 rely on. */
import type { FastifyBaseLogger } from "fastify";

export interface Leniency {
  /** Refuse them as Conductor does. */
  readonly isStrict: boolean;
  /** Logs one warning for each kind of accepted request. */
  readonly warn: (what: string) => void;
}

export function leniencyOf(log: Pick<FastifyBaseLogger, "warn">, isStrict = false): Leniency {
  const warned = new Set<string>();
  return {
    isStrict,
    warn: (what) => {
      if (!warned.has(what))
        log.warn(
          `accepted ${what}, which Conductor refuses; set BATON_CONDUCTOR_STRICT=true to refuse it too`,
        );
      warned.add(what);
    },
  };
}
