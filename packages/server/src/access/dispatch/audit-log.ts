/**
 * Collects records of the audit log and writes them in batches, each a link of this server's chain. A call does not wait for
 * its record, and no server waits for another one.
 */
import { randomUUID } from "node:crypto";

import { storableText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { AUDIT_PENDING_MAX, AUDIT_RECORDS_PER_LINK_MAX } from "../../base/limits.ts";
import type { Caller } from "../../base/scope.ts";
import { nextLink, type AuditLink, type AuditRecord } from "../domain/audit.ts";
import type { ConnectionFacts } from "./identities.ts";

export interface AuditLogOptions {
  /** Name of this server. */
  readonly server: string;
  /** Keeps a link for good. */
  readonly write: (link: AuditLink) => Promise<void>;
}

/** What happened, besides who did it and when. */
export type AuditedCall = Pick<AuditRecord, "namespace" | "operation" | "object" | "result">;

export class AuditLog {
  readonly #options: AuditLogOptions;
  readonly #chain = randomUUID();
  #last: AuditLink | undefined;
  /** A write that failed may have been stored all the same. Only the very same link is recognised as its repeat, so it is kept for the retry. */
  #unconfirmed: { readonly link: AuditLink; readonly count: number } | undefined;
  #pending: AuditRecord[] = [];
  /** Refused callers by address and reason: a flood of them is one record. */
  readonly #strangers = new Map<string, AuditRecord & { readonly count: number }>();

  constructor(options: AuditLogOptions) {
    this.#options = options;
  }

  /** @throws AppError unavailable when too many records wait: what cannot be recorded must not happen */
  requireRoom(): void {
    if (this.#pending.length < AUDIT_PENDING_MAX) return;
    throw new AppError(
      "unavailable",
      "The audit log cannot be written, so nothing can be changed. Look at the server's log.",
    );
  }

  add({ name, issuer, subject, credentialId, address }: Caller, call: AuditedCall): void {
    const at = new Date().toISOString();
    const object = call.object && storableText(call.object);
    const who = { caller: storableText(name), issuer, subject, credentialId, address };
    this.#pending.push({ at, ...who, ...call, object });
  }

  /** A caller whom this server does not know. */
  addStranger({ address = "" }: ConnectionFacts, reason: string): void {
    const key = `${address} ${reason}`;
    const { at = new Date().toISOString(), count = 0 } = this.#strangers.get(key) ?? {};
    if (count === 0 && this.#strangers.size >= AUDIT_RECORDS_PER_LINK_MAX) return;
    this.#strangers.set(key, {
      at,
      address,
      operation: "authenticate",
      object: reason,
      result: "unauthenticated",
      count: count + 1,
    });
  }

  /** Writes what waits. What cannot be written now is kept for the next time. */
  async flushOnce(): Promise<void> {
    this.#pending.push(...this.#strangers.values());
    this.#strangers.clear();
    while (this.#pending.length > 0) {
      const records = this.#pending.slice(0, AUDIT_RECORDS_PER_LINK_MAX);
      const { server, write } = this.#options;
      this.#unconfirmed ??= {
        link: nextLink(this.#last, { chain: this.#chain, server, now: new Date(), records }),
        count: records.length,
      };
      const { link, count } = this.#unconfirmed;
      await write(link);
      this.#unconfirmed = undefined;
      this.#last = link;
      this.#pending = this.#pending.slice(count);
    }
  }
}
