/** Each API gets more bulks than a server can store. The operations here finish only when the test lets them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import type { Socket } from "node:net";
import { describe, it, type TestContext } from "node:test";

import { JobServiceService, SubmitManyRequest } from "@baton/sdk/contract";

import { JOB_ID } from "../../test/fake-operations.ts";
import { refusalFrom, startGrpc } from "../../test/grpc.ts";
import { aListeningHttpApp } from "../../test/http-app.ts";
import { until } from "../../test/until.ts";
import type { Operations } from "../app/operations.ts";
import { BULK_JOBS_MAX } from "../base/limits.ts";
import { BulkUpload } from "../base/memory/bulk-upload.ts";
import { hasWaitingBulks, UNPARSED_BULKS_BUDGET } from "../base/memory/memory-budget.ts";

const FLOOD_BULKS = 30;
const JSON_TYPE = { "content-type": "application/json" };

/** A database that stores single jobs at once, and bulks only after `resume`. */
function aStalledIntake(t: TestContext) {
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  t.after(() => resume());
  const sizes: number[] = [];
  const submit: Operations["submit"] = async (specs) => {
    sizes.push(specs.length);
    if (specs.length > 1) await resumed;
    return specs.map(() => ({ jobId: JOB_ID, state: "queued", isDuplicate: false }));
  };
  return { submit, sizes, resume };
}

function jobsOf(count: number): { task: string }[] {
  return Array.from({ length: count }, () => ({ task: "t" }));
}

/** A bulk of 100 jobs with 5 MB in all. */
const LARGE_JOBS = jobsOf(100).map((job) => ({ ...job, input: "x".repeat(50_000) }));
const LARGE_BULKS = 16;

/** Resolves when two large bulks are being stored, and all others are counted as waiting. */
function untilPiledUp(sizes: readonly number[]): Promise<unknown> {
  return until(
    () => sizes.length >= 2 && UNPARSED_BULKS_BUDGET.bytes > (LARGE_BULKS - 2.5) * 5_000_000,
  );
}

/** On a busy machine an upload is slow, and rightly gives up its turn, so that more bulks are read. Here every piece counts as a large one. */
function keepUploadsSteady(t: TestContext): void {
  const progress: unknown = Reflect.get(BulkUpload.prototype, "progress");
  assert.ok(typeof progress === "function");
  t.mock.method(BulkUpload.prototype, "progress", function (this: BulkUpload, bytes: number) {
    Reflect.apply(progress, this, [bytes * 1_000_000]);
  });
}

/** Sends many bulks at once, and waits for the first response. @returns the outcomes, to which later ones are added */
async function flood(send: () => Promise<string>): Promise<readonly string[]> {
  const outcomes: string[] = [];
  for (let count = 0; count < FLOOD_BULKS; count += 1)
    void send().then(
      (outcome) => outcomes.push(outcome),
      (error: unknown) => outcomes.push(String(error)),
    );
  await until(() => outcomes.length > 0);
  return outcomes;
}

describe("a flood of bulks over REST", () => {
  const body = JSON.stringify({ jobs: jobsOf(BULK_JOBS_MAX) });
  const post = async (url: string, text: string): Promise<string> => {
    const response = await fetch(url, { method: "POST", headers: JSON_TYPE, body: text });
    const { code = "" } = JSON.parse(await response.text());
    return `${response.status} ${code} ${response.headers.get("retry-after") ?? ""}`.trim();
  };

  it("is parsed a few at a time, refused beyond the queue, and lets single submits pass", async (t) => {
    const { submit, sizes, resume } = aStalledIntake(t);
    const [, origin] = await aListeningHttpApp(t, { submit }, { closeMsMax: 0 });

    const outcomes = await flood(() => post(`${origin}/api/v1/jobs/bulk`, body));
    const single = await post(`${origin}/api/v1/jobs`, `{"task":"t"}`);
    const parsedCount = sizes.filter((size) => size > 1).length;
    resume();
    await until(() => outcomes.length === FLOOD_BULKS);

    assert.equal(single, "201");
    assert.ok(parsedCount <= 2, `${parsedCount} bulks were parsed`);
    assert.deepEqual(new Set(outcomes), new Set(["201", "429 resource_exhausted 1"]));
    // The intake of earlier releases took ten such bulks at once.
    assert.ok(outcomes.filter((outcome) => outcome === "201").length > 10);
  });

  it("is refused before its bodies have arrived", async (t) => {
    const { submit, sizes, resume } = aStalledIntake(t);
    const [, origin] = await aListeningHttpApp(t, { submit }, { closeMsMax: 0 });
    const url = `${origin}/api/v1/jobs/bulk`;
    // While these take all room, nothing leaves the queue. So it stays full after the flood's first refusal.
    const running = Array.from({ length: 2 }, () => post(url, body));
    await until(() => sizes.length === running.length);
    const outcomes = await flood(() => post(url, body));
    const headers = { ...JSON_TYPE, "content-length": body.length };
    const statusOfUnsent = async (): Promise<unknown> => {
      const upload = httpRequest(url, { method: "POST", headers }).on("error", () => undefined);
      t.after(() => upload.destroy());
      upload.flushHeaders();
      return (await once(upload, "response"))[0].statusCode;
    };

    const status = await statusOfUnsent();

    assert.equal(status, 429);
    resume();
    await Promise.all(running);
    await until(() => outcomes.length === FLOOD_BULKS);
  });

  it("is refused while too many bytes of its bulks wait to be parsed", async (t) => {
    const { submit } = aStalledIntake(t);
    const [, origin] = await aListeningHttpApp(t, { submit }, { closeMsMax: 0 });
    using waiting = UNPARSED_BULKS_BUDGET.claim("test", "resource_exhausted");
    waiting.resize(0, UNPARSED_BULKS_BUDGET.claimBytesMax);

    const outcome = await post(`${origin}/api/v1/jobs/bulk`, body);

    assert.equal(outcome, "429 resource_exhausted 1");
  });

  it("is read only a little ahead if its bulks are large, and is then accepted", async (t) => {
    keepUploadsSteady(t);
    const { submit, sizes, resume } = aStalledIntake(t);
    const [app, origin] = await aListeningHttpApp(t, { submit }, { closeMsMax: 0 });
    const sockets: Socket[] = [];
    app.server.on("connection", (socket) => sockets.push(socket));
    const text = JSON.stringify({ jobs: LARGE_JOBS });

    const outcomes = Array.from({ length: LARGE_BULKS }, () =>
      post(`${origin}/api/v1/jobs/bulk`, text),
    );
    await untilPiledUp(sizes);
    const readCount = sockets.filter(({ bytesRead }) => bytesRead > text.length / 2).length;
    const parsedCount = sizes.length;
    resume();

    assert.deepEqual(new Set(await Promise.all(outcomes)), new Set(["201"]));
    assert.equal(parsedCount, 2);
    assert.ok(readCount <= 7, `${readCount} bulks were read`);
  });

  it("leaves room after bulks that were invalid", async (t) => {
    const { submit, resume } = aStalledIntake(t);
    resume();
    const [, origin] = await aListeningHttpApp(t, { submit }, { closeMsMax: 0 });
    const url = `${origin}/api/v1/jobs/bulk`;

    for (let count = 0; count < 5; count += 1) assert.match(await post(url, `${body},`), /^400/);

    assert.equal(await post(url, body), "201");
  });
});

describe("a flood of bulks over gRPC", () => {
  const requestOf = (count: number) => SubmitManyRequest.fromPartial({ jobs: jobsOf(count) });

  it("is decoded a few at a time, refused beyond the queue, and lets small bulks pass", async (t) => {
    const { submit, sizes, resume } = aStalledIntake(t);
    await using bench = await startGrpc({ submit });
    const request = requestOf(BULK_JOBS_MAX);

    const outcomes = await flood(() =>
      bench.answer(JobServiceService.submitMany, request).then(
        () => "accepted",
        (error) => JSON.stringify(refusalFrom(error).told, ["code"]),
      ),
    );
    await bench.answer(JobServiceService.submitMany, requestOf(1));
    const decodedCount = sizes.filter((size) => size > 1).length;
    const wasFlooded = hasWaitingBulks();
    resume();
    await until(() => outcomes.length === FLOOD_BULKS);

    assert.deepEqual([wasFlooded, hasWaitingBulks()], [true, false]);
    assert.ok(decodedCount <= 2, `${decodedCount} bulks were decoded`);
    assert.deepEqual(new Set(outcomes), new Set(["accepted", `{"code":"unavailable"}`]));
    assert.ok(outcomes.filter((outcome) => outcome === "accepted").length > 10);
  });

  const large = SubmitManyRequest.fromPartial({
    jobs: LARGE_JOBS.map(({ task, input }) => ({ task, input: Buffer.from(`"${input}"`) })),
  });

  it("is read only a little ahead if its bulks are large, and is then accepted", async (t) => {
    keepUploadsSteady(t);
    const { submit, sizes, resume } = aStalledIntake(t);
    await using bench = await startGrpc({ submit });
    const completions = t.mock.method(BulkUpload.prototype, "complete");

    const answers = Array.from({ length: LARGE_BULKS }, () =>
      bench.answer(JobServiceService.submitMany, large),
    );
    await untilPiledUp(sizes);
    const [readCount, decodedCount] = [completions.mock.callCount(), sizes.length];
    resume();
    await Promise.all(answers);

    assert.equal(decodedCount, 2);
    assert.ok(readCount >= 2 && readCount <= 7, `${readCount} bulks were read`);
  });

  it("takes all large batches of many streams", async (t) => {
    const { submit, sizes, resume } = aStalledIntake(t);
    await using bench = await startGrpc({ submit });
    const { path, requestSerialize, responseDeserialize } = JobServiceService.submitStream;
    const send = (): Promise<unknown> =>
      new Promise((resolve) => {
        const stream = bench.client.makeClientStreamRequest(
          path,
          requestSerialize,
          responseDeserialize,
          (error, answer) => resolve(error ?? answer?.acceptedCount),
        );
        for (const batch of [large, requestOf(2), large, large, requestOf(3), large, large])
          stream.write(batch);
        stream.end();
      });

    const answers = Promise.all([send(), send(), send()]);
    await until(() => sizes.length >= 2);
    resume();

    assert.deepEqual(await answers, [505, 505, 505]);
  });

  it("does not let a small batch of a stream overtake a large one", async (t) => {
    const { submit, sizes, resume } = aStalledIntake(t);
    resume();
    await using bench = await startGrpc({ submit });
    const { path, requestSerialize, responseDeserialize } = JobServiceService.submitStream;
    const { promise: answered, resolve } = Promise.withResolvers<unknown>();
    const stream = bench.client.makeClientStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      resolve,
    );

    for (const count of [300, 2, 400, 3]) stream.write(requestOf(count));
    stream.end();

    assert.equal(await answered, null);
    assert.deepEqual(sizes, [300, 2, 400, 3]);
  });
});
