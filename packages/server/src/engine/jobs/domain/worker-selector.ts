/**
 * The worker selector: which workers may run a job, by their labels and slots. Its text is part of the job's lane (the column `wants`).
 * So it is matched once for each lane and group of workers, and never for each job.
 */
import { compareVersions } from "../../../base/compare-versions.ts";

/** Values of labels by name. A value that begins with `>=` is the least version. */
export type Labels = Readonly<Record<string, string>>;

export interface WorkerSelector {
  /** Only workers with these labels run the job. */
  readonly requires?: Labels | undefined;
  /** Workers with these labels get the job first, when they have a free slot. */
  readonly prefers?: Labels | undefined;
  /** Slots of a worker that the job takes while it runs. Absent: 1. */
  readonly slots?: number | undefined;
}

/** The selector of a lane. Only Baton sets `share`, so it is no part of a job's options. */
export interface LaneSelector extends WorkerSelector {
  /** The share of a version to which the lane's jobs belong. See queues/domain/version-routing.ts. */
  readonly share?: string | undefined;
}

/** The empty selector, which most jobs have: any worker with the task and queue can run the job. */
export const ANYWHERE = "";
/** The server gives this label to workers that can read opaque values, and does not show it. */
export const VALUES_LABEL = "baton.values";
/**
 * A hidden label: the hash of a worker's input templates. It is matched the other way round: a job lists the hashes that have not fitted
 * its input, and any other worker may run it.
 */
export const TEMPLATES_LABEL = "baton.templates";
/** A hidden label: the hash of a worker's input schemas. A job whose input one version has refused requires a version that accepts it. */
export const SCHEMAS_LABEL = "baton.schemas";
/** A hidden label: the worker has a manifest. While its input schema is in force, a call may also have an input that another running version accepts. */
export const OLDER_INPUTS_LABEL = "baton.older-inputs";
/**
 * Release 0.6 gave this label to the workers of 0.5, and made the jobs of some runs require it. No worker has it, so a stored job that
 * requires it would wait for ever. The requirement is therefore ignored.
 */
const OLDER_FORM_LABEL = "baton.older-form";
/** Hidden labels with the application, the version and the code version of a worker's manifest. */
export const RELEASE_LABELS = {
  source: "baton.source",
  version: "baton.version",
  codeVersion: "baton.code-version",
} as const;
export const HIDDEN_LABELS = [
  ...Object.values(RELEASE_LABELS),
  OLDER_FORM_LABEL,
  VALUES_LABEL,
  TEMPLATES_LABEL,
  SCHEMAS_LABEL,
  OLDER_INPUTS_LABEL,
];
const LEAST = ">=";

/**
 * The canonical text of a selector, so that equal selectors share a lane. Each field of the job replaces that of its task.
 *
 * {@link SCHEMAS_LABEL} is stored as the member `schemas`, and not under `requires`. Stored lanes have that form.
 */
export function selectorText(
  job: WorkerSelector,
  task: LaneSelector | undefined,
  share = task?.share,
): string {
  const requires = job.requires ?? task?.requires;
  const prefers = job.prefers ?? task?.prefers;
  const slots = job.slots ?? task?.slots ?? 1;
  if (requires === undefined && prefers === undefined && slots === 1 && share === undefined)
    return ANYWHERE;
  const { [SCHEMAS_LABEL]: schemas, ...labels } = requires ?? {};
  const wanted = {
    ...sorted("requires", labels),
    ...(schemas === undefined ? undefined : { schemas }),
    ...sorted("prefers", prefers),
    ...(slots === 1 ? undefined : { slots }),
    ...(share === undefined ? undefined : { share }),
  };
  return Object.keys(wanted).length === 0 ? ANYWHERE : JSON.stringify(wanted);
}

function sorted(name: string, labels: Labels = {}): Readonly<Record<string, object>> {
  const entries = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return entries.length === 0 ? {} : { [name]: Object.fromEntries(entries) };
}

/** Reads what {@link selectorText} wrote. */
export function readSelector(text: string): LaneSelector {
  const { schemas, ...selector } = parseSelector(text);
  if (schemas === undefined) return selector;
  return { ...selector, requires: { ...selector.requires, [SCHEMAS_LABEL]: schemas } };
}

/** As {@link readSelector}, without the version that Baton has chosen for the job's input, and without its share. */
export function selectorBesideVersion(text: string): WorkerSelector {
  const { schemas: _version, share: _share, ...selector } = parseSelector(text);
  return selector;
}

function parseSelector(text: string): LaneSelector & { readonly schemas?: string | undefined } {
  if (text === ANYWHERE) return {};
  const wanted: unknown = JSON.parse(text);
  if (typeof wanted !== "object" || wanted === null) return {};
  return {
    schemas: "schemas" in wanted && typeof wanted.schemas === "string" ? wanted.schemas : undefined,
    requires: "requires" in wanted ? requiredIn(wanted.requires) : undefined,
    prefers: "prefers" in wanted ? labelsIn(wanted.prefers) : undefined,
    slots: "slots" in wanted && typeof wanted.slots === "number" ? wanted.slots : undefined,
    ...("share" in wanted && typeof wanted.share === "string" && { share: wanted.share }),
  };
}

function requiredIn(value: unknown): Labels | undefined {
  const { [OLDER_FORM_LABEL]: _ignored, ...labels } = labelsIn(value);
  return Object.keys(labels).length === 0 ? undefined : labels;
}

function labelsIn(value: unknown): Labels {
  const entries: readonly (readonly [string, unknown])[] = Object.entries(value ?? {});
  return Object.fromEntries(
    entries.map(([name, label]) => [name, typeof label === "string" ? label : ""]),
  );
}

/** Whether a worker has all these labels. */
export function hasLabels(worker: Labels, wanted: Labels = {}): boolean {
  return Object.entries(wanted).every(([name, value]) => {
    const own = Object.hasOwn(worker, name) ? worker[name] : undefined;
    // For this label, `value` lists the hashes to avoid. Matched like other labels, it would send the job back to the very workers whose
    // templates do not fit its input. A worker without the label is not excluded.
    if (name === TEMPLATES_LABEL) return own === undefined || !value.includes(own);
    if (own === undefined) return false;
    if (!value.startsWith(LEAST)) return own === value;
    return compareVersions(own, value.slice(LEAST.length).trim()) >= 0;
  });
}

/** Labels as text for messages. Example: `gpu=true, version>=2.1` */
export function labelsText(labels: Labels): string {
  return Object.entries(labels)
    .map(([name, value]) => (value.startsWith(LEAST) ? `${name}${value}` : `${name}=${value}`))
    .join(", ");
}
