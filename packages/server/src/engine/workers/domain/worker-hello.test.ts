import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkHello, remainingLeaseMs, type WorkerHello } from "./worker-hello.ts";

const ID = "01968d34-5a3e-7000-8a2b-3c4d5e6f7a8b";
const HELLO: WorkerHello = {
  instance: ID,
  connection: 1,
  name: "worker",
  tasks: [{ name: "a" }, { name: "b" }],
  queues: ["default"],
  slots: 1,
  prefetch: 0,
  labels: {},
  host: "",
  pid: 1,
  sdk: "",
  leaseMs: 0,
  held: [{ jobId: ID, attempt: 1 }],
};

describe("checkHello", () => {
  it("accepts a proper one", () => assert.equal(checkHello(HELLO), undefined));

  for (const [what, different, message] of [
    [
      "a negative connection number",
      { connection: -1 },
      "connection must be from 0 to 2147483647, got -1",
    ],
    [
      "a task twice",
      { tasks: [{ name: "a" }, { name: "b" }, { name: "a" }] },
      'tasks must differ, got "a" twice',
    ],
    [
      "attempt -1 as held",
      { held: [{ jobId: ID, attempt: -1 }] },
      `held must name attempts from 1 on, got ${ID}, attempt -1`,
    ],
    [
      "attempt 0 as held",
      { held: [{ jobId: ID, attempt: 0 }] },
      `held must name attempts from 1 on, got ${ID}, attempt 0`,
    ],
    [
      "a job that is no UUID as held",
      { held: [{ jobId: "x", attempt: 1 }] },
      'held must name jobs by UUID, got "x"',
    ],
  ] as const) {
    it(`refuses ${what}`, () => {
      assert.equal(checkHello({ ...HELLO, ...different })?.message, message);
    });
  }
});

describe("the lease that a worker is told", () => {
  for (const [leaseMs, renewedAgoMs, remainingMs] of [
    [2_000, 0, 2_000],
    [2_000, 3_000, 2_000],
    [2_000, 4_000, 1_000],
    [2_000, 5_000, 0],
    [7_000, 1_000, 6_000],
    [7_000, 7_000, 0],
  ] as const) {
    it(`is ${remainingMs} of ${leaseMs} ms when its server last renewed ${renewedAgoMs} ms ago`, () => {
      const server = { workerLeaseMs: 7_000, trustedMs: 5_000, renewedAgoMs };
      assert.equal(remainingLeaseMs(leaseMs, server), remainingMs);
    });
  }
});
