/** Requests that Conductor refuses, and that programs of schema 0075 rely on. */
import type { FastifyBaseLogger } from "fastify";

export interface Leniency {
  /** They are refused. */
  readonly isStrict: boolean;
  /** Logs the first one of its kind that was accepted. */
  readonly warn: (what: string) => void;
}

export function leniencyOf(log: Pick<FastifyBaseLogger, "warn">, isStrict = false): Leniency {
  const warned = new Set<string>();
  return {
    isStrict,
    warn: (what) => {
      if (!warned.has(what))
        log.warn(`accepted ${what}, which Conductor refuses; so does BATON_CONDUCTOR_STRICT=true`);
      warned.add(what);
    },
  };
}
