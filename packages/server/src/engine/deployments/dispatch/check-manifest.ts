/** Turns a manifest that has arrived into one that can be stored. */
import { cutText, storableText } from "../../../base/cut-text.ts";
import { AppError } from "../../../base/errors.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import {
  isPermitted,
  isPermittedForAll,
  type Permission,
  type Scope,
} from "../../../base/scope.ts";
import { isJsonObject } from "../../../base/json/exact-json.ts";
import {
  definitionHash,
  keyOf,
  sectionOf,
  refusalOf,
  SECTIONS,
  senderOf,
  type Declaration,
  type Outline,
  type Section,
  type Problem,
  type SentDeclaration,
  type SentManifest,
} from "../domain/manifest.ts";
import type { ManifestSection, ManifestSections } from "./section.ts";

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
  /** @default all for a whole manifest, else tasks */
  readonly parts?: readonly Section[];
  /** Besides those that it declares something for. */
  readonly targets?: readonly string[];
  /** Whether it has passed before. Workers send theirs at each connection, and their leases run meanwhile. */
  readonly isKnown?: (outline: Outline) => Promise<boolean>;
}

export async function checkManifest(
  handlers: ManifestSections,
  scope: Scope,
  {
    declarations: sent,
    restartGraceMs: _restartGraceMs,
    protectsOlderWork: _protects,
    ...head
  }: SentManifest,
  {
    parts = head.origin === "whole" ? SECTIONS : ["task"],
    targets = [],
    isKnown,
  }: CheckOptions = {},
): Promise<CheckedManifest> {
  const mayChange = (part: Section): boolean => {
    const handler = handlers[part];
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
    // Without the whole list, a renamed schedule would fire twice or not at all.
    parts: parts.filter(
      (part) =>
        mayChange(part) &&
        !(
          head.prunes.includes(part) &&
          items.some(({ declaration, error }) => error && declaration.kind === part)
        ),
    ),
    targets: [
      ...new Set([...targets, ...items.map(({ declaration }) => declaration.target)]),
    ].sort(),
    declarations: items.map(({ declaration, error }) =>
      error ? { ...declaration, isRefused: true } : declaration,
    ),
    sender: senderOf(scope.caller),
  });
  // The order of imports must not make two manifests of one.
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
        if (
          declaration.kind === "subscription" &&
          items[at - 1]?.declaration.name === declaration.name
        )
          throw new AppError(
            "invalid_argument",
            "event is repeated: write one entry, and join the filters with ||",
          );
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
    const hash = definitionHash(
      isJsonObject(definition) && sent.kind === "workflow" ? definition["definition"] : definition,
    );
    return {
      declaration: { ...named, hash, ...(typeof ordered === "boolean" && { ordered }) },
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
    : `needs the permission ${permission} for this call`;
  throw new AppError("permission_denied", `${JSON.stringify(caller.name)} ${reason}.`, {
    permission,
  });
}

/** The names of a refused declaration can be any text, and so can the source of a worker that has only tasks. */
function storable(text: string): string {
  return storableText(cutText(text, 2 * KEY_CHARACTERS_MAX));
}
