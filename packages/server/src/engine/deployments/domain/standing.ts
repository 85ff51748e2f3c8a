/**
 * Decides how much say each manifest has in an election, from the state of its workers and from an operator's choice.
 *
 * When the last worker of a manifest leaves, Baton cannot know whether that worker restarts or the code is rolled back. So the manifest
 * stays in force for a grace period, unless an operator's action shows that other code is meant to take over.
 */
import { compareVersions } from "../../../base/compare-versions.ts";
import { isNamed, isSibling, type Choice, type Manifest, type Presence } from "./manifest.ts";
import { GRACE_MS_DEFAULT } from "../../../base/limits.ts";

/** A rollout stops the replaced workers within this time after it has started their successors. */
const HANDOVER_MS_MAX = 60_000;

/** What the tables know about the workers of a manifest. The first state that applies to any of them counts. */
export type ManifestWorkerState = "taking_jobs" | "disconnected" | "paused" | "draining" | "none";

export interface StoredManifest extends Omit<Manifest, "presence"> {
  readonly workers: ManifestWorkerState;
  /** Its last worker was killed or cut off. */
  readonly wasLost: boolean;
  /** How long none of its workers has taken jobs. */
  readonly idleMs: number;
  /** Since a new worker last started with it. Null: not since the upgrade from release 0.4. */
  readonly startedAgoMs: number | null;
  /** As its workers have declared it. */
  readonly restartGraceMs: number | null;
}

export interface Standing {
  readonly manifests: readonly Manifest[];
  /** When a grace period ends, which can change an election. */
  readonly dueInMs: number | undefined;
}

export function standingOf(
  stored: readonly StoredManifest[],
  choices: readonly Choice[],
): Standing {
  const working = stored.filter(({ workers }) => workers === "taking_jobs");
  const revived = chosenWithoutWorkers(stored, choices);
  const graceEnds: number[] = [];
  const presenceOf = (manifest: StoredManifest): Presence => {
    const { workers } = manifest;
    if (revived.includes(manifest)) return "open";
    if (isOverruled(manifest, choices)) return workers === "none" ? "gone" : "outvoted";
    if (workers === "taking_jobs") return "open";
    if (workers === "disconnected") return "leaving";
    const rivals = working.filter((other) => isRival(manifest, other));
    if (workers === "paused") return rivals.length === 0 ? "open" : "outvoted";
    const leftMs = graceMsOf(manifest) - manifest.idleMs;
    if (leftMs > 0 && !rivals.some((other) => replaces(other, manifest))) {
      graceEnds.push(leftMs);
      return "leaving";
    }
    if (workers === "none") return "gone";
    return rivals.length === 0 ? "leaving" : "outvoted";
  };
  const manifests = stored.map((manifest) => ({ ...manifest, presence: presenceOf(manifest) }));
  return { manifests, dueInMs: graceEnds.length === 0 ? undefined : Math.min(...graceEnds) };
}

type Versioned = Pick<Manifest, "source" | "version" | "codeVersion">;

export function isChosen(
  { source, version, codeVersion }: Versioned,
  choice: Pick<Choice, "source" | "version">,
): boolean {
  return source === choice.source && [version, codeVersion].includes(choice.version);
}

/** Whether an operator has chosen another version of its application. */
export function isOverruled(manifest: Versioned, choices: readonly Choice[]): boolean {
  return choices.some((choice) => choice.source === manifest.source && !isChosen(manifest, choice));
}

/** A chosen version stays in force without workers. If it has had several manifests for a task, the one that started last counts. */
function chosenWithoutWorkers(
  stored: readonly StoredManifest[],
  choices: readonly Choice[],
): readonly StoredManifest[] {
  const chosen = stored.filter((one) => choices.some((choice) => isChosen(one, choice)));
  const open = chosen.filter(({ workers }) => workers === "taking_jobs");
  const revived: StoredManifest[] = [];
  for (const manifest of chosen.toSorted((one, other) => ageOf(one) - ageOf(other))) {
    if (![...open, ...revived].some((other) => sharesTarget(manifest, other)))
      revived.push(manifest);
  }
  return revived;
}

/** Programs for the original defaults expect a rollback to be complete when the drain of the last new worker returns. */
function graceMsOf({ restartGraceMs, workers, wasLost }: StoredManifest): number {
  return restartGraceMs ?? (workers === "none" && !wasLost ? 0 : GRACE_MS_DEFAULT);
}

/** Whether `other` is different code that could take over from `manifest`. */
function isRival(manifest: StoredManifest, other: StoredManifest): boolean {
  if (isSibling(manifest, other)) return false;
  return sharesTarget(manifest, other) || (isNamed(manifest) && manifest.source === other.source);
}

/** A higher version replaces a lower one. Other code does so only if its workers were started to take over. */
function replaces(rival: StoredManifest, manifest: StoredManifest): boolean {
  if (compareVersions(rival.version, manifest.version) > 0) return true;
  return ageOf(rival) < Math.min(ageOf(manifest), manifest.idleMs + HANDOVER_MS_MAX);
}

function ageOf({ startedAgoMs }: StoredManifest): number {
  return startedAgoMs ?? Number.MAX_SAFE_INTEGER;
}

function sharesTarget(one: StoredManifest, other: StoredManifest): boolean {
  return !new Set(one.targets).isDisjointFrom(new Set(other.targets));
}
