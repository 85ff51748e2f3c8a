/**
 * Validates a manifest that has arrived, and turns it into one that can be stored. Each declaration is checked alone. A bad one is marked
 * as refused and stays in the manifest, because an election would take a missing declaration for a removed one.
 *
 * The manifest comes from a worker's hello, or from the check of a deployment, which stores nothing.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import {
  isPermitted,
  isPermittedForAll,
  type Permission,
  type Scope,
} from "../../../base/scope.ts";
import { MAX_ATTEMPTS_DEFAULT } from "../../../base/limits.ts";
import { isJsonObject } from "../../../base/json/exact-json.ts";
import {
  definitionHash,
  keyOf,
  sectionOf,
  refusalOf,
  SECTIONS,
  senderOf,
  type Declaration,
  type ManifestHead,
  type Outline,
  type Section,
  type Problem,
  type SentDeclaration,
  type SentManifest,
} from "../domain/manifest.ts";
import type { ManifestSection, ManifestSections } from "./section.ts";
import { RELEASE_LABELS, type Labels } from "../../jobs/domain/worker-selector.ts";

export interface CheckedManifest {
  readonly outline: Outline;
  /** In the order of the outline's declarations. */
  readonly definitions: readonly unknown[];
  readonly refusals: readonly (Problem & { readonly target: string })[];
}

interface Checked {
  readonly declaration: Declaration;
  readonly index: number;
  readonly definition?: unknown;
  readonly error?: AppError;
}

export interface CheckOptions {
  /**
   * Whether this manifest has passed the checks before, so that they can be skipped. A worker sends its manifest at each connection, and
   * its lease runs out while it waits.
   */
  readonly isKnown?: (outline: Outline) => Promise<boolean>;
}

export async function checkManifest(
  handlers: ManifestSections,
  scope: Scope,
  { declarations: sent, restartGraceMs: _restartGraceMs, ...head }: SentManifest,
  { isKnown }: CheckOptions = {},
): Promise<CheckedManifest> {
  const sections: readonly Section[] = head.origin === "whole" ? SECTIONS : ["task"];
  const mayChange = (section: Section): boolean => {
    const handler = handlers[section];
    return (
      handler !== undefined &&
      (handler.permission === undefined || isPermittedForAll(scope.caller, handler.permission))
    );
  };
  const outlineOf = (items: readonly Checked[]): Outline => ({
    ...head,
    ...{
      source: storable(head.source),
      version: storable(head.version),
      codeVersion: storable(head.codeVersion),
    },
    databaseSchema: head.databaseSchema && storable(head.databaseSchema),
    // The manifest has no say in a section that its sender may not change. It also has none in a section that it prunes, if one of those
    // declarations is refused. That matters for schedules: if the new name of a renamed schedule were refused and the old one pruned, it
    // would not fire at all. A worker that gives up on the refusal stores no manifest anyway (register-worker.ts).
    parts: sections.filter(
      (section) =>
        mayChange(section) &&
        !(
          head.prunes.includes(section) &&
          items.some(({ declaration, error }) => error && declaration.kind === section)
        ),
    ),
    targets: [...new Set(items.map(({ declaration }) => declaration.target))].sort(),
    declarations: items.map(({ declaration, error }) =>
      error ? { ...declaration, isRefused: true, reason: storable(error.message) } : declaration,
    ),
    sender: senderOf(scope.caller),
  });
  // The declarations are sorted, because they are hashed. Otherwise the same code would count as a new manifest if its imports were in
  // another order. `index` keeps the order in which they were sent, for the worker's error messages.
  const items = [...Map.groupBy(sent, ({ kind }) => kind)]
    .flatMap(([kind, own]) =>
      own.map((one, index) => readOne(handlers[sectionOf(kind)], scope, one, index)),
    )
    .sort(
      (a, b) =>
        Number(keyOf(a.declaration) > keyOf(b.declaration)) -
        Number(keyOf(a.declaration) < keyOf(b.declaration)),
    );
  if (items.some(({ error }) => error) || (await isKnown?.(outlineOf(items))) !== true) {
    const declared = items.map(({ declaration }) => declaration);
    for (const [at, item] of items.entries()) {
      const { declaration, definition } = item;
      const handler = handlers[sectionOf(declaration.kind)];
      if (item.error !== undefined || handler === undefined || declaration.kind === "limit")
        continue;
      try {
        // A subscription's id follows from its event and target, so two entries for one event have the same name, and are neighbours.
        // Only one subscription can be stored under that id, so the events that only the other entry's filter accepts would start nothing.
        if (
          declaration.kind === "subscription" &&
          items[at - 1]?.declaration.name === declaration.name
        )
          throw new AppError(
            "invalid_argument",
            "event is repeated: write one entry, and join the filters with ||",
          );
        // A worker that is restricted to its tasks cannot save its functions. An administrator saves them, and the worker then starts.
        if (
          !mayChange(sectionOf(declaration.kind)) &&
          (await handler.isStored?.(scope, definition))
        )
          continue;
        if (handler.permission !== undefined) requireAll(scope, [handler.permission]);
        requireAll(scope, (await handler.alsoNeeds?.(scope, definition)) ?? []);
        await handler.check(scope, definition, head, declared);
      } catch (error) {
        if (!(error instanceof AppError)) throw error;
        items[at] = { ...item, definition: undefined, error };
      }
    }
  }
  return {
    outline: outlineOf(items),
    definitions: items.map(({ definition }) => definition ?? null),
    refusals: items.flatMap(({ declaration: { kind, name, target }, index, error }) =>
      error ? { kind, name, target, index, ...refusalOf(error) } : [],
    ),
  };
}

/** The hidden labels that name a worker's code, with the values that its stored manifest has. */
export function releaseLabels(manifest: ManifestHead | undefined): Labels {
  if (manifest === undefined) return {};
  return {
    [RELEASE_LABELS.source]: storable(manifest.source),
    [RELEASE_LABELS.version]: storable(manifest.version || manifest.codeVersion),
    [RELEASE_LABELS.codeVersion]: storable(manifest.codeVersion),
  };
}

function readOne(
  handler: ManifestSection | undefined,
  scope: Scope,
  sent: SentDeclaration,
  index: number,
): Checked {
  const [name, target] = [storable(sent.name), storable(sent.target)];
  const named = {
    kind: sent.kind,
    name,
    target,
    ...handler?.identify?.(scope, { ...sent, name, target }),
  };
  try {
    const definition = sent.read();
    const ordered =
      isJsonObject(definition) && sent.kind === "limit" ? definition["ordered"] : undefined;
    // For a workflow, only the definition itself is hashed. An operator's put has the same form, so an override can compare the hashes.
    const hash = definitionHash(
      isJsonObject(definition) && sent.kind === "workflow" ? definition["definition"] : definition,
    );
    const former = sent.kind === "task" &&
      isJsonObject(definition) &&
      definition["maxAttempts"] === undefined && {
        formerHash: definitionHash({ ...definition, maxAttempts: MAX_ATTEMPTS_DEFAULT }),
      };
    return {
      declaration: { ...named, hash, ...former, ...(typeof ordered === "boolean" && { ordered }) },
      index,
      definition,
    };
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    return { declaration: { ...named, hash: "" }, index, error };
  }
}

function requireAll({ caller }: Scope, permissions: readonly Permission[]): void {
  const permission = permissions.find((one) => !isPermittedForAll(caller, one));
  if (permission === undefined) return;
  const reason = isPermitted(caller, permission)
    ? "is restricted to specific tasks; this call needs access to all tasks"
    : `needs the permission ${permission} for this call. Give the worker a key with the role app-worker@baton`;
  throw new AppError("permission_denied", `${JSON.stringify(caller.name)} ${reason}.`, {
    permission,
  });
}

/**
 * Makes any text fit for the database. Nothing else has validated the names of a refused declaration, or the source of a worker that has
 * only tasks.
 */
function storable(text: string): string {
  return storableText(cutText(text, 2 * KEY_CHARACTERS_MAX));
}
