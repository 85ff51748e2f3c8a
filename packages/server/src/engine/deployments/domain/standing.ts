/**
 * Decides the presence of each manifest, which is its say in an election, from the state of its workers and from an operator's choice.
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
  /** How long none of its workers has taken jobs. */
  readonly idleMs: number;
  /** The time since a new worker last started with this manifest. Null: none has since release 0.4 stored the manifest. */
  readonly startedAgoMs: number | null;
  /** The grace period that its workers have declared. Null: they have declared none. */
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
    // An operator's choice comes before the state of the workers, so that a rollback need not wait for workers to start or stop.
    if (revived.includes(manifest)) return "open";
    if (isOverruled(manifest, choices)) return workers === "none" ? "gone" : "outvoted";
    if (workers === "taking_jobs") return "open";
    // The worker's lease has not ended, so it may reconnect. A network fault must not look like a rollback.
    if (workers === "disconnected") return "leaving";
    const rivals = working.filter((other) => isRival(manifest, other));
    // An operator has paused the workers, as `baton workers drain` does. That is no restart, so a rival takes over without a grace period.
    if (workers === "paused") return rivals.length === 0 ? "open" : "outvoted";
    const leftMs = (manifest.restartGraceMs ?? GRACE_MS_DEFAULT) - manifest.idleMs;
    if (leftMs > 0 && !rivals.some((other) => replaces(other, manifest))) {
      graceEnds.push(leftMs);
      return "leaving";
    }
    // The grace period is over, or a rival replaces the manifest. Workers that still drain keep it from being `gone`, so that its limits
    // last while their handlers run.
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

/**
 * Returns the manifests of chosen versions that count as `open` although none of their workers takes jobs. If a version has had several
 * manifests for a target, one with such workers counts, or else the one that started last. If all counted, the election would take the
 * newest, and the declarations of an abandoned build could apply to the workers that really run.
 */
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

/** Whether `other` is different code that could take over from `manifest`. */
function isRival(manifest: StoredManifest, other: StoredManifest): boolean {
  if (isSibling(manifest, other)) return false;
  return sharesTarget(manifest, other) || (isNamed(manifest) && manifest.source === other.source);
}

/**
 * Whether a rival ends the grace period of a manifest at once. A higher version does. Other code does only if it was started to take over:
 * after the manifest's own workers, and at most `HANDOVER_MS_MAX` before they stopped. An old worker that has been running all along is no
 * sign of a rollback. If it counted as one, each restart of the only new worker would bring the old limits and triggers back for a moment.
 */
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
