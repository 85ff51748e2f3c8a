/**
 * The interface that a module implements so that code can declare its resources. Each section of a manifest has one such handler. The
 * election decides what must be stored, and the handler only validates and writes it.
 */
import type { Permission, Scope } from "../../../base/scope.ts";
import {
  UNNAMED,
  type Declaration,
  type Inactive,
  type Manifest,
  type ManifestHead,
  type Named,
  type Override,
  type RegisteredTrigger,
  type Section,
  type Problem,
  type SentDeclaration,
} from "../domain/manifest.ts";
import type { HeldElection } from "../domain/renames.ts";
import type { Template } from "../domain/templates.ts";
import type { Db } from "../../../db/db.ts";

export interface Wanted<Definition> extends Declaration {
  readonly definition: Definition;
  /**
   * An override of this declaration has just ended, so the handler must overwrite what is stored, even if that looks like a manual edit.
   */
  readonly isForced: boolean;
}

export interface Change<Definition, Fields = object> extends Omit<
  HeldElection,
  "wanted" | "lasting"
> {
  readonly lasting: readonly Override<Fields>[];
  readonly wanted: readonly Wanted<Definition>[];
}

export interface Written {
  readonly problems?: readonly (Problem & { readonly target: string })[];
  /** Manual edits that the handler has found and left in place, and that have no override yet. One is recorded for each. */
  readonly edited?: readonly Named[];
  /** For the log of a worker that is arriving. */
  readonly warnings?: readonly string[];
  /** The targets for which a later pass must try again. */
  readonly unfinished?: readonly string[];
}

/** `scope.caller` is the sender of the manifest, also when its worker has connected long before. */
export interface ManifestSection<Definition = unknown, Fields = object> {
  /** The name of a write in the audit log. Absent: the record of the worker's connection covers it. */
  readonly operation?: string;
  /** The permission that the sender needs. If the sender lacks it, the manifest has no say in this section. */
  readonly permission?: Permission;
  alsoNeeds?(scope: Scope, definition: Definition): Promise<readonly Permission[]>;
  /** Whether this very definition is stored. A sender without the permission is then not refused, because it asks for no change. */
  isStored?(scope: Scope, definition: Definition): Promise<boolean>;
  /** Gives the name under which a declaration is stored, if that differs from the name that was sent. */
  identify?(scope: Scope, sent: SentDeclaration): Pick<Declaration, "name" | "event">;
  /** Validates one definition, and stores nothing. @throws AppError */
  check(
    scope: Scope,
    definition: Definition,
    manifest: ManifestHead,
    declared: readonly Declaration[],
  ): Promise<void>;
  /** Lists the stored subscriptions or schedules that programs have registered, so that leftovers can be pruned or reported. */
  owned?(namespaceId: number): Promise<readonly RegisteredTrigger[]>;
  /** Lists up to 1,000 declarations that have left the code, and whose state is kept for their return. */
  inactive?(namespaceId: number): Promise<readonly Inactive[]>;
  /** Stores the results of elections. Must be safe to repeat. @throws AppError: then each change is tried alone */
  write(
    scope: Scope,
    manifest: Manifest,
    changes: readonly Change<Definition, Fields>[],
  ): Promise<Written>;
  /**
   * Makes an input again with a template. @param from see `Mapping` @returns undefined if the event is no longer stored @throws AppError
   */
  fill?(db: Db, template: string, from: string, isForJob: boolean): Promise<string | undefined>;
  /**
   * Keeps a trigger from starting a workflow version that does not understand its input. A workflow and its triggers are written in
   * separate commits, and a removed trigger can linger. So this is called twice:
   *
   * - before the workflow is saved, with its present `version`: triggers whose templates differ from the manifest's are bound to that
   *   version;
   * - afterwards, without a version: triggers whose templates equal the manifest's are unbound.
   */
  bindVersion?(
    scope: Scope,
    manifest: Manifest,
    templates: readonly Template[],
    bound: { readonly workflow: string; readonly version: number | undefined },
  ): Promise<void>;
  /** For the log of each worker that connects with these targets. */
  warnings?(namespaceId: number, targets: readonly string[]): Promise<readonly string[]>;
  /** Called at each connection, once the worker has its row. */
  connected?(scope: Scope, definition: Definition): Promise<void>;
}

export type ManifestSections = Partial<Record<Section, ManifestSection>>;

/** Records what a manifest's sender has changed, or was denied. */
export type AuditSection = (
  scope: Scope,
  call: { readonly operation: string; readonly object: string; readonly result: string },
) => void;

/**
 * Whether a manifest may replace a stored subscription or schedule. It may replace its application's own, and those of unnamed programs, so
 * that an application that gets a name keeps what it has declared without one. Without this test, a deployment would deactivate the
 * triggers that a person or another application has made for the same task, because its code lacks them.
 *
 * @param source the owner of what is stored; absent: it was made by hand
 */
export function mayReplace(manifest: Manifest, source: string | undefined): boolean {
  return source === manifest.source || source === UNNAMED;
}
