import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { AppError } from "../../../base/errors.ts";
import type { JobDelivery } from "../../workers/dispatch/worker-session.ts";
import { WorkerSecrets } from "./worker-secrets.ts";

const aJob = (name: string) =>
  ({ id: name, attempt: 1, input: `"\${secret.${name}}"`, lane: { task: "pay" } }) as JobDelivery;

function aWorker(errorOf: (names: readonly string[]) => AppError | undefined) {
  const seen: string[] = [];
  const secrets = new WorkerSecrets({
    sink: {
      ...{ isFull: false, isOver: false, goodbye: String },
      jobs: (jobs) => void seen.push(...jobs.map(({ input }) => input)),
      stop: () => stopped.resolve(),
    },
    read: async (names) => {
      const error = errorOf(names);
      if (error !== undefined) throw error;
      return new Map(names.map((name) => [name, { value: `value of ${name}`, tasks: [] }]));
    },
    linksIn: () => [],
    fillLinks: async () => undefined,
    onUnstarted: ({ jobId }, { kind, error }) => void seen.push(`${jobId} ${kind} ${error?.code}`),
  });
  const stopped = Promise.withResolvers<void>();
  /** A stop waits until its job has been filled. */
  const deliver = async (...names: string[]) => {
    secrets.jobs(names.map(aJob));
    secrets.stop([{ jobId: names[0] ?? "", attempt: 1 }], "cancelled", 0, "");
    await stopped.promise;
    return seen;
  };
  return { secrets, deliver };
}

const lacksKey = (names: readonly string[]) =>
  names.includes("old") ? new AppError("secret_key_missing", "no key", { name: "old" }) : undefined;

describe("the secrets of a worker's jobs", () => {
  it("do not use up an attempt if the database is unavailable", async () => {
    const { deliver } = aWorker(() => new AppError("unavailable", "away"));

    assert.deepEqual(await deliver("bank"), ["bank snoozed unavailable"]);
  });

  it("fail only the jobs whose own secret cannot be decrypted", async () => {
    const seen = await aWorker(lacksKey).deliver("old", "bank");

    assert.deepEqual(seen, ["old retry secret_key_missing", '"value of bank"']);
  });

  it("are redacted after a reconnect, although another one cannot be decrypted", async () => {
    const { secrets } = aWorker(lacksKey);

    await secrets.resume(["old", "bank"].map((jobId) => ({ ...aJob(jobId), jobId })));

    assert.equal(
      secrets.chunk({ jobId: "bank", attempt: 1 }, '"value of bank"'),
      '"${secret.bank}"',
    );
  });
});
