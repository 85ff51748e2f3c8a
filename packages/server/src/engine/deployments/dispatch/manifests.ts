/** Keeps the declarations in force equal to those of the running code (ADR 26). */
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../../base/errors.ts";
import type { Scope } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { withRetry } from "../../../db/retry.ts";
import {
  definitionHash,
  type InForce,
  type Named,
  type Override,
  type Section,
  type Rollout,
  type SentManifest,
} from "../domain/manifest.ts";
import { datedNotes, notesOf, type Note } from "../domain/notes.ts";
import { manifestArrive, manifestLink, releasedWorkers, type Arriving } from "../store/manifest.ts";
import { overridePut } from "../store/override.ts";
import {
  inForceList,
  stampsOf,
  stateRelease,
  stateListDue,
  stateRead,
  stateClaim,
  type ReconcileClaim,
} from "../store/state.ts";
import { checkManifest, type CheckedManifest } from "./check-manifest.ts";
import type { AuditSection, ManifestSections } from "./section.ts";
import { reconcile, type Reconciled } from "./reconcile.ts";

const TURN_POLL_MS = 25;
/** Longer than it takes to declare a server dead, by default. */
const TURN_POLLS_MAX = 320;

interface ManifestsOptions {
  readonly db: Database;
  readonly serverId: () => number;
  readonly onError: (error: unknown) => void;
}

export interface Settled extends Partial<Reconciled> {
  readonly notes: readonly Note[];
}

/** One of the separate calls in which the worker of a released SDK sends its declarations. */
export interface ReleasedCall extends Pick<SentManifest, "declarations"> {
  readonly part: Section;
  readonly source?: string;
  readonly version?: string;
  /** Tasks that its worker must have. */
  readonly tasks: readonly string[];
  /** Those that it speaks for, besides the targets of its declarations. */
  readonly targets?: readonly string[];
}

export class Manifests {
  /** The modules add theirs before any worker connects. */
  readonly handlers: ManifestSections = {};
  audit: AuditSection = () => undefined;
  readonly #options: ManifestsOptions;
  /** The end of the last reconciliation of each namespace. */
  readonly #turns = new Map<number, Promise<unknown>>();

  constructor(options: ManifestsOptions) {
    this.#options = options;
  }

  /** It counts as having a worker until {@link link}. @returns its id */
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

  /** Returns when the manifests that have workers now are in force. @throws AppError unavailable */
  settle(namespaceId: number, pollsMax: number = TURN_POLLS_MAX): Promise<Settled> {
    const result = (this.#turns.get(namespaceId) ?? Promise.resolve()).then(() =>
      this.#settleNow(namespaceId, pollsMax),
    );
    this.#turns.set(
      namespaceId,
      result.then(
        () => undefined,
        () => undefined,
      ),
    );
    return result;
  }

  /** One pass, for workers that were lost and servers that died. */
  async settleOnce(): Promise<void> {
    const { db, onError } = this.#options;
    for (const namespaceId of await stateListDue(db))
      await this.settle(namespaceId, 0).catch(onError);
  }

  async idle(): Promise<void> {
    await Promise.all(this.#turns.values());
  }

  /** To be called after each change of something that code can declare. @param definition absent: it was deleted */
  noteChange(
    scope: Scope,
    named: Named & Pick<Override, "fields">,
    definition?: unknown,
  ): Promise<void> {
    const { db } = this.#options;
    const hash = definition === undefined ? undefined : definitionHash(definition);
    return withRetry(db, () => overridePut(db, scope, { ...named, hash, by: scope.caller.name }));
  }

  /**
   * @param call which its operation has checked
   * @returns the targets that follow manifests, and which the call must leave alone; undefined if no worker can have made it
   */
  async noteCall(
    scope: Scope,
    call: ReleasedCall,
  ): Promise<ReadonlyMap<string, InForce> | undefined> {
    const { db } = this.#options;
    const { namespaceId } = scope;
    const { part, source = "", version, tasks, targets = [], declarations } = call;
    const workerIds = await withRetry(db, () => releasedWorkers(db, namespaceId, tasks, version));
    if (workerIds.length === 0) return undefined;
    const sent = {
      source,
      version: version ?? "",
      codeVersion: "",
      origin: "call",
      prunes: [],
      declarations,
    } as const;
    const checked = await checkManifest(this.handlers, scope, sent, {
      parts: [part],
      targets,
      isKnown: () => Promise.resolve(true),
    });
    const id = await this.arrive(namespaceId, checked);
    try {
      const read = async (): Promise<ReadonlyMap<string, InForce>> => {
        const inForce = await withRetry(db, () => inForceList(db, namespaceId));
        return new Map(inForce.filter((one) => one.part === part).map((one) => [one.target, one]));
      };
      const governed = await read();
      if (!checked.outline.targets.some((target) => governed.has(target))) return governed;
      await this.settle(namespaceId);
      return await read();
    } finally {
      // Without tasks it may be from any program, whose workers would keep it alive for ever.
      await this.link(id, tasks.length === 0 ? [] : workerIds);
    }
  }

  async #settleNow(namespaceId: number, pollsMax: number): Promise<Settled> {
    const { db, serverId } = this.#options;
    for (let polls = 0; ; polls += 1) {
      const { isDue, notes } = await withRetry(db, () => stateRead(db, namespaceId));
      // Each worker must learn that its declaration was refused, and the cause may be gone.
      if (!isDue && !notes.some(({ risk }) => risk === "declaration_refused")) return { notes };
      const holder = serverId();
      const turn = await withRetry(db, () => stateClaim(db, namespaceId, holder));
      if (turn !== undefined) return this.#reconcile(namespaceId, holder, turn, notes);
      if (pollsMax === 0) return { notes };
      if (polls >= pollsMax)
        throw new AppError("unavailable", "Another server is applying a deployment. Try again.");
      await sleep(TURN_POLL_MS);
    }
  }

  async #reconcile(
    namespaceId: number,
    holder: number,
    turn: ReconcileClaim,
    before: readonly Note[],
  ): Promise<Settled> {
    const { namespace, revision, epoch } = turn;
    const { db, onError } = this.#options;
    let done: Parameters<typeof stateRelease>[3] = { revision };
    try {
      const dependencies = { db, onError, handlers: this.handlers, audit: this.audit };
      const reconciled = await reconcile(dependencies, { namespaceId, namespace }, epoch);
      const notes = datedNotes(notesOf(reconciled.rollout, namespace), before, Date.now());
      done = {
        revision,
        notes,
        stamps: mustRetry(reconciled.rollout)
          ? undefined
          : stampsOf(turn, reconciled.rollout.listed),
        dueInMs: reconciled.rollout.dueInMs,
      };
      return { ...reconciled, notes };
    } catch (cause) {
      if (cause instanceof AppError || !isDatabaseTrouble(cause)) throw cause;
      throw new AppError("unavailable", "The database is not available. Try again.", {}, { cause });
    } finally {
      await withRetry(db, () => stateRelease(db, namespaceId, holder, done));
    }
  }
}

function mustRetry({ inForce, manifests }: Rollout): boolean {
  return inForce.some(
    ({ problems, manifestId }) =>
      problems.some(({ code }) => code === "unavailable") &&
      manifests.some(({ id, presence }) => id === manifestId && presence !== "gone"),
  );
}
