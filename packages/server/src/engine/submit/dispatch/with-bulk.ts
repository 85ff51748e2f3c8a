import type { CheckedJob } from "./submit-check.ts";

/**
 * Notes in the jobs of a bulk that they belong together, if any has a retention of its own. A caller may wait for the slowest job before it
 * reads the others, so none expires until all have ended: see `expiryAwaitBulks`.
 */
export function withBulk(jobs: readonly CheckedJob[]): readonly CheckedJob[] {
  const hasRetention = ({ extra }: CheckedJob): boolean =>
    (extra?.options?.retentionMs ?? extra?.options?.deadRetentionMs) !== undefined;
  if (!jobs.some(hasRetention)) return jobs;
  const ids = jobs.map(({ id }) => id).sort();
  const bulk = [ids[0] ?? "", ids.at(-1) ?? ""] as const;
  return jobs.map((job) => ({
    ...job,
    extra: { ...job.extra, options: { ...job.extra?.options, bulk } },
  }));
}
