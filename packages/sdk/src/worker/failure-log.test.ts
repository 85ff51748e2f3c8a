import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import { ManualClock } from "../../test/manual-clock.ts";
import { FailureLog } from "./failure-log.ts";
import { wireError } from "./job-error.ts";

function aJob(different: Partial<LeasedJob> = {}): LeasedJob {
  return {
    jobId: "job-1",
    attempt: 1,
    task: "mail",
    queue: "default",
    input: Buffer.alloc(0),
    inputContentType: "",
    traceParent: "",
    slots: 1,
    tags: [],
    createdAt: undefined,
    maxAttempts: 3,
    failureCount: 0,
    priority: 0,
    secrets: undefined,
    ...different,
  };
}

const error = wireError("SmtpError", "no\nconnection");

function aLog(namespace = "default") {
  const lines: string[] = [];
  const clock = new ManualClock();
  const write =
    (level: string) =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}) =>
      void lines.push(`${level} ${message} ${JSON.stringify(fields)}`);
  const logger = {
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
  };
  return { lines, clock, log: new FailureLog(logger, clock, namespace) };
}

describe("the log of failed attempts", () => {
  it("has one line for a retry, with the command that shows more", () => {
    const { log, lines } = aLog();

    log.add(aJob(), { kind: "retry", error });

    assert.deepEqual(lines, [
      'warn attempt 1 failed, the job will be retried {"task":"mail","job":"job-1",' +
        '"error":"SmtpError: no connection","show":"baton status job-1"}',
    ]);
  });

  it("names its namespace in every command", () => {
    const { log, lines } = aLog("shop");

    for (let n = 0; n < 11; n += 1) log.add(aJob(), { kind: "retry", error });
    log.flush();

    assert.equal(lines.filter((line) => line.endsWith(' --namespace shop"}')).length, 11);
  });

  it("has an error for a job that dies, by its last attempt or at once", () => {
    const { log, lines } = aLog();

    log.add(aJob({ attempt: 3, failureCount: 2 }), { kind: "retry", error });
    log.add(aJob(), { kind: "failed", error });

    assert.match(lines[0] ?? "", /^error attempt 3 failed, the job is dead/);
    assert.match(lines[1] ?? "", /^error attempt 1 failed, the job is dead/);
  });

  it("does not mention successes, snoozes and cancelled attempts", () => {
    const { log, lines } = aLog();

    log.add(aJob(), { kind: "succeeded", result: undefined });
    log.add(aJob(), { kind: "snoozed", delayMs: 1 });
    log.add(aJob(), { kind: "cancelled", error });

    assert.deepEqual(lines, []);
  });

  it("counts failures beyond ten in ten seconds", () => {
    const { log, lines, clock } = aLog();

    for (let count = 0; count < 5_000; count += 1) log.add(aJob(), { kind: "retry", error });
    for (let count = 0; count < 7; count += 1) {
      log.add(aJob({ task: "resize" }), { kind: "retry", error });
    }
    clock.advance(10_000);
    log.add(aJob({ jobId: "job-2" }), { kind: "retry", error });

    assert.equal(lines.length, 12);
    assert.equal(
      lines[10],
      'warn 4997 more attempts failed {"tasks":"mail 4990, resize 7","show":"baton dlq errors"}',
    );
    assert.match(lines[11] ?? "", /job-2/);
  });
});
