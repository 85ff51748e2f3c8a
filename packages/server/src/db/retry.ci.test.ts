import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { withConflictRetry, withRetry, withEndlessRetry } from "./retry.ts";

const away = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" });
const full = Object.assign(new Error("no space left on device"), { code: "53100" });
const badData = Object.assign(new Error("invalid byte sequence"), { code: "22021" });

/** Work that fails with these errors in turn, then succeeds. */
function failing(...errors: readonly Error[]): () => Promise<string> {
  const left = [...errors];
  return async () => {
    const error = left.shift();
    if (error !== undefined) throw error;
    return "done";
  };
}

const patient = (): { readonly abandoned: AbortSignal } => ({
  abandoned: new AbortController().signal,
});

describe("withRetry", () => {
  it("repeats while the database is unreachable", async () => {
    assert.equal(await withRetry(patient(), failing(away, away)), "done");
  });

  for (const code of ["EHOSTUNREACH", "EHOSTDOWN", "ENETUNREACH", "ENETDOWN"]) {
    it(`repeats while the database's machine is gone: ${code}`, async () => {
      const gone = Object.assign(new Error(`connect ${code} 192.0.2.1:5432`), { code });

      assert.equal(await withRetry(patient(), failing(gone)), "done");
    });
  }

  it("says unavailable when the database stays away for too long", async () => {
    await assert.rejects(withRetry(patient(), failing(away, away), 10), { code: "unavailable" });
  });

  it("says unavailable in time, also when there is no answer at all", async () => {
    const silent = (): Promise<never> => new Promise(() => undefined);

    await assert.rejects(withRetry(patient(), silent, 10), { code: "unavailable" });
  });

  it("repeats while the disk is full", async () => {
    assert.equal(await withRetry(patient(), failing(full)), "done");
  });

  it("gives a full disk up soon for a caller, and not for work that must be done", async () => {
    const sixTimes = Array.from({ length: 6 }, () => full);

    await Promise.all([
      assert.rejects(withRetry(patient(), failing(...sixTimes)), { code: "unavailable" }),
      assert.doesNotReject(withRetry(patient(), failing(...sixTimes), Number.POSITIVE_INFINITY)),
    ]);
  });

  it("repeats when PostgreSQL crashes during a commit, which may have been written", async () => {
    const crash = Object.assign(new Error("could not write to log file"), {
      code: "XX000",
      severity: "PANIC",
    });

    assert.equal(await withRetry(patient(), failing(crash)), "done");
  });

  it("does not repeat what would fail again", async () => {
    await assert.rejects(withRetry(patient(), failing(badData)), badData);
  });

  it("says unavailable at once when the database is abandoned", async () => {
    const abandonment = new AbortController();
    const waiting = withRetry(
      { abandoned: abandonment.signal },
      () => Promise.reject(away),
      Number.POSITIVE_INFINITY,
    );

    abandonment.abort();

    await assert.rejects(waiting, { code: "unavailable" });
  });
});

describe("once", () => {
  it("repeats what a deadlock undid", async () => {
    const deadlock = Object.assign(new Error("deadlock detected"), { code: "40P01" });

    assert.equal(await withConflictRetry(patient(), failing(deadlock)), "done");
  });

  it("says unavailable, and does not repeat what may have been done", async () => {
    await assert.rejects(withConflictRetry(patient(), failing(away)), { code: "unavailable" });
  });
});

describe("withEndlessRetry", () => {
  it("goes on after failures that may pass, and tells of them", async () => {
    const locked = Object.assign(new Error("lock timeout"), { code: "55P03" });
    const told: unknown[] = [];

    const result = await withEndlessRetry(patient(), failing(locked, away), (error) =>
      told.push(error),
    );

    assert.deepEqual([result, told], ["done", [locked]]);
  });

  it("gives up on a data error", async () => {
    await assert.rejects(
      withEndlessRetry(patient(), failing(badData), () => undefined),
      badData,
    );
  });

  it("gives up when the database is abandoned", async () => {
    const abandonment = new AbortController();
    const waiting = withEndlessRetry(
      { abandoned: abandonment.signal },
      () => Promise.reject(away),
      () => undefined,
    );

    abandonment.abort();

    await assert.rejects(waiting, { code: "unavailable" });
  });
});
