/** What a module hands over so that code can declare its resources. */
import type { Permission, Scope } from "../../../base/scope.ts";
import type { Election } from "../domain/elect.ts";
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
import type { Template } from "../domain/templates.ts";
import type { Db } from "../../../db/db.ts";

export interface Wanted<Definition> extends Declaration {
  readonly definition: Definition;
  /** Its override has ended, so what is stored is no manual edit to keep. */
  readonly isForced: boolean;
}

export interface Change<Definition, Fields = object> extends Omit<Election, "wanted" | "lasting"> {
  readonly lasting: readonly Override<Fields>[];
  readonly wanted: readonly Wanted<Definition>[];
}

export interface Written {
  readonly problems?: readonly (Problem & { readonly target: string })[];
  /** Manual edits that were made without a record, and stay. */
  readonly edited?: readonly Named[];
  /** For the log of a worker that is arriving. */
  readonly warnings?: readonly string[];
  /** The targets for which a later pass must try again. */
  readonly unfinished?: readonly string[];
}

/** `scope.caller` is the sender of the manifest, also when its worker has connected long before. */
export interface ManifestSection<Definition = unknown, Fields = object> {
  /** For the audit log. Absent: the record of the worker's connection stands for it. */
  readonly operation?: string;
  /** Without it, a manifest says nothing about this part. */
  readonly permission?: Permission;
  alsoNeeds?(scope: Scope, definition: Definition): Promise<readonly Permission[]>;
  /** Where it differs from what was sent. */
  identify?(scope: Scope, sent: SentDeclaration): Pick<Declaration, "name" | "event">;
  /** Stores nothing. @throws AppError */
  check(
    scope: Scope,
    definition: Definition,
    manifest: ManifestHead,
    declared: readonly Declaration[],
  ): Promise<void>;
  owned?(namespaceId: number): Promise<readonly RegisteredTrigger[]>;
  /** Lists up to 1,000 declarations that have left the code, and whose state is kept for their return. */
  inactive?(namespaceId: number): Promise<readonly Inactive[]>;
  /** Must be safe to repeat. @throws AppError: then each change is tried alone */
  write(
    scope: Scope,
    manifest: Manifest,
    changes: readonly Change<Definition, Fields>[],
  ): Promise<Written>;
  /** Makes an input again. @param from see `Mapping` @returns undefined if that is gone @throws AppError */
  fill?(db: Db, template: string, from: string, isForJob: boolean): Promise<string | undefined>;
  /**
   * A workflow and its triggers are written in separate commits, and a removed trigger lasts longer. So before the workflow is saved, those with
   * other templates than the manifest's are bound to the present `version`. Afterwards, without one, those with equal templates are freed.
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

/** An application that gets a name keeps what it has declared without one. @param source of what is stored; absent: it was made by hand */
export function mayReplace(manifest: Manifest, source: string | undefined): boolean {
  return source === manifest.source || source === UNNAMED;
}
