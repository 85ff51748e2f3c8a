/**
 * The stage of the admission for a bulk in which several jobs have one key. The other stages see only one of them, the leader. The rest are
 * followers: they are not inserted, and get the answer that separate calls would have got.
 *
 * Followers are taken out before the caps decide. Otherwise each would use up room in a full limit, and another job would be dropped.
 */
import type { AdmissionVerdict, Candidate, Verdicts } from "./candidate.ts";

/** The leader of each follower. */
export type Followers = ReadonlyMap<Candidate, Candidate>;

export const NO_FOLLOWERS: Followers = new Map();

/**
 * Gives a verdict to each job that repeats the idempotency key of an earlier one. The verdict of a follower is provisional, until
 * {@link answerFollowers}.
 */
export function followIdempotent(candidates: readonly Candidate[], verdicts: Verdicts): Followers {
  return follow(
    candidates,
    verdicts,
    ({ idempotency }) => idempotency?.key,
    ({ idempotency: own }, { idempotency: first }) =>
      own?.fingerprint === first?.fingerprint || own?.unordered === first?.unordered
        ? undefined
        : { kind: "idempotency_conflict" },
  );
}

/**
 * The same for unique keys, where the first job leads, and for debounce keys, where the last one does.
 *
 * Two jobs with one unique key but another task or scope are left to the insert, because they can conflict with different holders.
 */
export function followRivals(candidates: readonly Candidate[], verdicts: Verdicts): Followers {
  // In a repeat, the leader may already be accepted. It must still lead, or its follower would be inserted once the leader has ended.
  const open = candidates.filter(
    ({ job }) => (verdicts.get(job.id)?.kind ?? "accepted") === "accepted",
  );
  const ofUniqueKeys = follow(
    open,
    verdicts,
    ({ job: { extra }, task }) =>
      extra?.uniqueKey && `${extra.options?.uniqueScope === "task"}\n${task}\n${extra.uniqueKey}`,
    ({ onConflict }) => (onConflict === "reject" ? { kind: "unique_conflict" } : undefined),
  );
  const ofDebounceKeys = follow(open.toReversed(), verdicts, ({ debounce }) => debounce?.key);
  return new Map([...ofUniqueKeys, ...ofDebounceKeys]);
}

function follow(
  candidates: readonly Candidate[],
  verdicts: Verdicts,
  keyOf: (candidate: Candidate) => string | undefined,
  refusalOf?: (follower: Candidate, leader: Candidate) => AdmissionVerdict | undefined,
): Followers {
  const leaders = new Map<string, Candidate>();
  const followers = new Map<Candidate, Candidate>();
  for (const candidate of candidates) {
    const key = keyOf(candidate);
    if (key === undefined) continue;
    const leader = leaders.get(key);
    if (leader === undefined) leaders.set(key, candidate);
    else if (!verdicts.has(candidate.job.id)) {
      const refusal = refusalOf?.(candidate, leader);
      verdicts.set(
        candidate.job.id,
        refusal ?? { kind: "duplicate", jobId: leader.job.id, state: undefined },
      );
      if (refusal === undefined) followers.set(candidate, leader);
    }
  }
  return followers;
}

/** Gives the followers of each leader that was not inserted the leader's own answer, such as the id of an earlier job. */
export function answerFollowers(followers: Followers, verdicts: Verdicts): void {
  for (const [{ job }, leader] of followers) {
    const verdict = verdicts.get(leader.job.id);
    if (verdict !== undefined && verdict.kind !== "accepted") verdicts.set(job.id, verdict);
  }
}

/**
 * Refuses each job whose key has led to a new job that a cap has cancelled at once. As a separate call, it would have found the key free,
 * and might have run. Answering it with the cancelled job would lose its work.
 */
export function refuseBehindCancelled(verdicts: Verdicts, cancelledIds: ReadonlySet<string>): void {
  if (cancelledIds.size === 0) return;
  const message = "A full limit has cancelled another job of this call that has the same key.";
  for (const [id, verdict] of verdicts) {
    if (verdict.kind === "duplicate" && cancelledIds.has(verdict.jobId))
      verdicts.set(id, { kind: "limit_reached", message });
  }
}
