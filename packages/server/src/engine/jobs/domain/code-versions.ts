/**
 * The code versions of functions. The server gives a worker one hidden label for each, so the jobs of pinned runs are routed like
 * any that require labels.
 */
import { show, type SpecProblem } from "../../../base/names.ts";
import type { Labels } from "./worker-selector.ts";

/** A label's name is this prefix and the name of a workflow. */
export const CODE_LABEL_PREFIX = "baton.code:";
/** A label's value is this prefix and the version. Without the prefix, a version named `>=2` would be read as a minimum. */
export const CODE_VALUE_PREFIX = "=";

export function checkCodeVersion(field: string, version: string): SpecProblem | undefined {
  if (/^[^\p{Cc}\p{Cs}]{1,128}$/u.test(version)) return undefined;
  return { field, message: `${field} must be 1 to 128 printable characters, got ${show(version)}` };
}

/** Replaces the code versions among labels. @param versions by workflow */
export function withCodeVersions(labels: Labels | undefined, versions: Labels = {}): Labels {
  const added = Object.entries(versions).map(
    ([workflow, version]) => [CODE_LABEL_PREFIX + workflow, CODE_VALUE_PREFIX + version] as const,
  );
  return { ...splitCodeVersions(labels).labels, ...Object.fromEntries(added) };
}

/** @returns the versions by workflow, and the other labels */
export function splitCodeVersions(all: Labels = {}): {
  readonly labels: Labels;
  readonly codeVersions: Labels;
} {
  const { code = [], other = [] } = Object.groupBy(Object.entries(all), ([name]) =>
    name.startsWith(CODE_LABEL_PREFIX) ? "code" : "other",
  );
  const versions = code.map(
    ([name, value]) =>
      [name.slice(CODE_LABEL_PREFIX.length), value.slice(CODE_VALUE_PREFIX.length)] as const,
  );
  return { labels: Object.fromEntries(other), codeVersions: Object.fromEntries(versions) };
}

export function missingVersionText(version: string): string {
  return `No connected worker has the code version ${JSON.stringify(version)}`;
}

export const MISSING_VERSION_REMEDY =
  'Start a worker of that version, or use "baton runs move" to go on with another one. If no version fits a run, "baton runs cancel --force" ends it, and lists the steps that it has not undone.';
