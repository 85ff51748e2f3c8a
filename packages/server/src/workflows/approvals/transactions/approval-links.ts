/**
 * Makes approval links, and keeps them out of everything that is stored.
 *
 * A link is a credential, and job inputs are visible to everyone who may read payloads. So a template gets a placeholder, which opens
 * nothing. The server replaces it with the link when it sends the job to a worker, and only for jobs of the link's run and the runs below
 * it. Otherwise a reader could copy the placeholder into a job of their own, receive the link, and approve a payment.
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
    // Placeholders are signed with another key, so that the token in a placeholder does not work as a link.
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

  /**
   * For each genuine placeholder in a text, its link and its signature. It does not check which run may receive them. `fill` does that. The
   * worker endpoint also calls this, to know which texts it must redact.
   */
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

  /**
   * Replaces the placeholders in the input of a job of run `runId`. A placeholder stays as it is if it belongs neither to that run nor to
   * a run above it.
   */
  async fill(db: Db, runId: string, input: string): Promise<FilledLinks> {
    const named = this.valuesIn(input);
    // An optimisation: the ancestors are read only if a placeholder names another run.
    const isOwn = named.every((link) => link.runId === runId);
    const runIds = isOwn ? [runId] : (await runAncestors(db, [runId])).map(({ id }) => id);
    const given = named.filter((link) => runIds.includes(link.runId));
    const values = new Map(given.map(({ reference, value }) => [reference, value]));
    return {
      input: input.replaceAll(PLACEHOLDER, (whole) =>
        JSON.stringify(values.get(whole) ?? whole).slice(1, -1),
      ),
      // Only the signatures, which have no slash, are passed on as secrets. The rest of a link is no secret.
      secrets: given.flatMap(({ name, value }) => (value.includes("/") ? [] : [{ name, value }])),
    };
  }

  #urlOf(approval: Approval): string {
    return `${this.#baseUrl()}approvals/${sealApproval(this.#key, approval)}`;
  }
}
