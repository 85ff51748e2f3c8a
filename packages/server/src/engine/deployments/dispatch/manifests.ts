/**
 * Keeps the declarations in force equal to those of the running code (ADR 26). This class is the entry point for arriving workers, for
 * operations that change a declaration or must wait for an election, and for the loop `apply_manifests`.
 *
 * It makes sure that one reconciliation at a time runs for a namespace: within this server by a chain of promises, and between servers by
 * the claim in `baton.manifest_state`. Two at once could write the declarations of different manifests over each other.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  definitionHash,
  type Named,
  type Override,
  type ElectionInput,
} from "../domain/manifest.ts";
import { datedNotes, notesOf, type Note } from "../domain/notes.ts";
import { manifestArrive, manifestLink, type Arriving } from "../store/manifest.ts";
import { overridePut } from "../store/override.ts";
import {
  stampOf,
  stateRelease,
  stateListDue,
  stateRead,
  stateClaim,
  type ReconcileClaim,
} from "../store/state.ts";
import type { CheckedManifest } from "./check-manifest.ts";
import type { AuditSection, ManifestSections } from "./section.ts";
import { reconcile, type Reconciled } from "./reconcile.ts";

const CLAIM_POLL_MS = 25;
/** 8 seconds: longer than it takes by default to declare a server dead, which frees its claim. */
const CLAIM_POLLS_MAX = 320;

interface ManifestsOptions {
  readonly db: Database;
  readonly serverId: () => number;
  readonly onError: (error: unknown) => void;
}

export interface Settled extends Partial<Reconciled> {
  readonly notes: readonly Note[];
}

export class Manifests {
  /** The handler of each section. The modules add theirs before any worker connects. */
  readonly handlers: ManifestSections = {};
  audit: AuditSection = () => undefined;
  readonly #options: ManifestsOptions;
  /** For each namespace, the end of this server's last queued reconciliation. These promises never reject. */
  readonly #reconciliations = new Map<number, Promise<unknown>>();

  constructor(options: ManifestsOptions) {
    this.#options = options;
  }

  /** Stores a manifest, which counts as having a worker until {@link link}. @returns its id */
  arrive(
    namespaceId: number,
    { outline, definitions }: CheckedManifest,
    arriving: Arriving = {},
  ): Promise<number> {
    const { db } = this.#options;
    const texts = definitions.map((one) => JSON.stringify(one));
    return withRetry(db, () => manifestArrive(db, namespaceId, outline, texts, arriving));
  }

  link(id: number, workerIds: readonly number[]): Promise<void> {
    const { db } = this.#options;
    return withRetry(db, () => manifestLink(db, id, workerIds));
  }

  /**
   * Resolves when the elections reflect the present workers, and reconciles the namespace if that is needed.
   *
   * @param pollsMax how often to wait for another server's claim. With 0, the call leaves the work to that server, and returns at once
   * @throws AppError unavailable
   */
  settle(namespaceId: number, pollsMax: number = CLAIM_POLLS_MAX): Promise<Settled> {
    const result = (this.#reconciliations.get(namespaceId) ?? Promise.resolve()).then(() =>
      this.#settleNow(namespaceId, pollsMax),
    );
    this.#reconciliations.set(
      namespaceId,
      result.then(
        () => undefined,
        () => undefined,
      ),
    );
    return result;
  }

  /** Runs the elections of all namespaces that are due. This background pass covers what no caller waits for: lost workers, ended grace periods and dead servers. */
  async settleOnce(): Promise<void> {
    const { db, onError } = this.#options;
    for (const namespaceId of await stateListDue(db))
      await this.settle(namespaceId, 0).catch(onError);
  }

  async idle(): Promise<void> {
    await Promise.all(this.#reconciliations.values());
  }

  /**
   * Records an override. An operation must call this after each change of something that code can declare, or a later election would undo
   * the change.
   *
   * @param definition absent: it was deleted
   */
  noteChange(
    scope: Scope,
    named: Named & Pick<Override, "fields">,
    definition?: unknown,
  ): Promise<void> {
    const { db } = this.#options;
    const hash = definition === undefined ? undefined : definitionHash(definition);
    return withRetry(db, () => overridePut(db, scope, { ...named, hash, by: scope.caller.name }));
  }

  async #settleNow(namespaceId: number, pollsMax: number): Promise<Settled> {
    const { db, serverId } = this.#options;
    for (let polls = 0; ; polls += 1) {
      const { isDue, notes } = await withRetry(db, () => stateRead(db, namespaceId));
      // While a declaration is refused, the namespace is reconciled even if nothing is due. A welcome takes its failed writes from the result
      // of a reconciliation, so a second worker with the same code would otherwise get only a warning in place of the error. And if the cause
      // is gone, the arrival of another such worker writes the declaration.
      if (!isDue && !notes.some(({ risk }) => risk === "declaration_refused")) return { notes };
      const claimantId = serverId();
      const claim = await withRetry(db, () => stateClaim(db, namespaceId, claimantId));
      if (claim !== undefined) return this.#reconcile(namespaceId, claimantId, claim, notes);
      if (pollsMax === 0) return { notes };
      if (polls >= pollsMax)
        throw new AppError("unavailable", "Another server is applying a deployment. Try again.");
      await sleep(CLAIM_POLL_MS);
    }
  }

  async #reconcile(
    namespaceId: number,
    claimantId: number,
    claim: ReconcileClaim,
    before: readonly Note[],
  ): Promise<Settled> {
    const { namespace, revision } = claim;
    const { db, onError } = this.#options;
    // If the reconciliation throws, the claim is released without a stamp, so the namespace stays due.
    let done: Parameters<typeof stateRelease>[3] = { revision };
    try {
      const dependencies = { db, onError, handlers: this.handlers, audit: this.audit };
      const reconciled = await reconcile(dependencies, { namespaceId, namespace });
      const notes = datedNotes(notesOf(reconciled.rollout, namespace), before, Date.now());
      done = {
        revision,
        notes,
        stamp: mustRetry(reconciled.rollout)
          ? undefined
          : stampOf(claim, reconciled.rollout.listed),
        dueInMs: reconciled.rollout.dueInMs,
      };
      return { ...reconciled, notes };
    } catch (cause) {
      if (cause instanceof AppError || !isDatabaseTrouble(cause)) throw cause;
      throw new AppError("unavailable", "The database is not available. Try again.", {}, { cause });
    } finally {
      await withRetry(db, () => stateRelease(db, namespaceId, claimantId, done));
    }
  }
}

/**
 * Whether a write for a live manifest has failed with `unavailable`. The namespace must then stay due, because
 * the cause can end without any change of its workers. Otherwise the declaration would stay unwritten until something else causes an election.
 */
function mustRetry({ inForce, manifests }: ElectionInput): boolean {
  return inForce.some(
    ({ problems, manifestId }) =>
      problems.some(({ code }) => code === "unavailable") &&
      manifests.some(({ id, presence }) => id === manifestId && presence !== "gone"),
  );
}
