/**
 * Makes approval links, and keeps them out of what is stored. Templates get a placeholder, which opens nothing. It becomes the link
 * on a job's way to its worker, and only for jobs of the link's run and the runs below it: every reader can copy a placeholder.
 */
import { LINK_PLACEHOLDER_BEGIN, type GivenSecret } from "../../../base/secret-text.ts";
import type { Db } from "../../../db/db.ts";
import type { FilledLinks, OwnerLinks } from "../../../engine/jobs/transactions/job-owner.ts";
import {
  APPROVAL_LINK_MS,
  openApproval,
  sealApproval,
  type Approval,
} from "../domain/approval-link.ts";
import { runAncestors } from "../../runs/store/run-tree.ts";

/** `[approval-link:…]` is the whole link. `[approval-signature:…]` is its secret part, in a text that a worker made from it. */
const PLACEHOLDER = /\[approval-(?:link|signature):([\w-]+\.[\w-]+)\]/g;

/** What workers call the secret part of a link. No secret can have this name, so a job that `ctx.enqueue` hands it to fails. */
const SECRET_NAME = "approval-link(only-for-steps-of-its-run)";

export class ApprovalLinks implements OwnerLinks {
  readonly #key: string;
  readonly #placeholderKey: string;
  readonly #baseUrl: () => string;

  /** @param baseUrl ends with a slash */
  constructor(key: string, baseUrl: () => string) {
    this.#key = key;
    this.#placeholderKey = `placeholder ${key}`;
    this.#baseUrl = baseUrl;
  }

  url(approval: Omit<Approval, "expiresMs">, nowMs: number): string {
    return this.#urlOf({ ...approval, expiresMs: nowMs + APPROVAL_LINK_MS });
  }

  placeholder(approval: Omit<Approval, "expiresMs">, nowMs: number): string {
    const expiresMs = nowMs + APPROVAL_LINK_MS;
    return `${LINK_PLACEHOLDER_BEGIN}link:${sealApproval(this.#placeholderKey, { ...approval, expiresMs })}]`;
  }

  /** What the token of a link says; undefined for a forged one. */
  open(token: string): Approval | undefined {
    return openApproval(this.#key, token);
  }

  valuesIn(input: string): readonly (GivenSecret & { reference: string; runId: string })[] {
    const tokens = new Set(Array.from(input.matchAll(PLACEHOLDER), ([, token = ""]) => token));
    return [...tokens].flatMap((token) => {
      const approval = openApproval(this.#placeholderKey, token);
      if (approval === undefined) return [];
      const link = this.#urlOf(approval);
      const signature = link.slice(link.lastIndexOf(".") + 1);
      return Object.entries({ link, signature }).map(([kind, value]) => ({
        ...{ name: SECRET_NAME, value, runId: approval.runId },
        reference: `${LINK_PLACEHOLDER_BEGIN}${kind}:${token}]`,
      }));
    });
  }

  async fill(db: Db, runId: string, input: string): Promise<FilledLinks> {
    const named = this.valuesIn(input);
    const isOwn = named.every((link) => link.runId === runId);
    const runIds = isOwn ? [runId] : (await runAncestors(db, [runId])).map(({ id }) => id);
    const given = named.filter((link) => runIds.includes(link.runId));
    const values = new Map(given.map(({ reference, value }) => [reference, value]));
    return {
      input: input.replaceAll(PLACEHOLDER, (whole) =>
        JSON.stringify(values.get(whole) ?? whole).slice(1, -1),
      ),
      secrets: given.flatMap(({ name, value }) => (value.includes("/") ? [] : [{ name, value }])),
    };
  }

  #urlOf(approval: Approval): string {
    return `${this.#baseUrl()}approvals/${sealApproval(this.#key, approval)}`;
  }
}
