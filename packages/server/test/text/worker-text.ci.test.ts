/** Awkward text in every text field of what a worker sends. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { it } from "node:test";

import { Hello, WorkerMessage, WorkerServiceService } from "@baton/sdk/contract";

import { pino } from "pino";

import { metadataOf, readUntil } from "../access/calls/call.ts";
import { openDoors } from "../access/calls/doors.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { inMessage, PROTO, textsOfMessage } from "./fields.ts";

const TEXTS = ["a\0b", "a\ud83d", "a\u001b[31m\u202e", "中".repeat(5_000)];
const MESSAGE = present(PROTO.getMessage("baton.v1.WorkerMessage"));

it("a worker's hello is accepted or refused, and what it reports always ends its attempt", async (t) => {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const errors: string[] = [];
  const logger = pino({ level: "error" }, { write: (line) => void errors.push(line) });
  const engine = await anEngine(db, cleanup, { logger });
  const { operations } = engine;
  const { client } = await openDoors(cleanup, { db, engine, logger });
  const encode = (message: object): Buffer =>
    Buffer.from(WorkerMessage.encode(WorkerMessage.fromPartial({ message } as never)).finish());
  const connect = (queue: string, change = (bytes: Buffer) => bytes) => {
    const { path, responseDeserialize } = WorkerServiceService.connect;
    const call = client.makeBidiStreamRequest(
      path,
      (bytes: Buffer) => bytes,
      responseDeserialize,
      metadataOf({ namespace: "default", operations }),
    );
    const value = Hello.fromPartial({
      workerId: randomUUID(),
      connection: 1,
      name: "w",
      tasks: [{ name: "t" }],
      queues: [queue],
      slots: 1,
      host: "h",
      sdk: "test/0",
    });
    call.write(change(encode({ $case: "hello", value })));
    return call;
  };
  const fieldsOf = (kind: string) =>
    textsOfMessage(MESSAGE).filter((path) => path[0] === kind && path.at(-1) !== "jobId");
  const problems: string[] = [];

  for (const text of TEXTS) {
    for (const path of fieldsOf("hello")) {
      const answer = await readUntil(
        connect("idle", (bytes) => inMessage(MESSAGE, bytes, path, text)),
        "welcome",
      );
      if (answer.outcome === "broken") problems.push(`${path.join(".")}: ${answer.text}`);
    }
    const queue = randomUUID();
    const call = connect(queue);
    await once(call, "data");
    const { jobId } = present(
      (await operations.submit([{ task: "t", queue, input: "1", maxAttempts: 1 }]))[0],
    );
    await once(call, "data");
    const fence = { jobId, attempt: 1 };
    const reports = {
      logs: { entries: [fence] },
      progress: { reports: [fence] },
      outcomes: { sequence: 1, outcomes: [{ ...fence, kind: "failed" }] },
    };
    const answered = readUntil(call, "outcomesAck");
    for (const [kind, value] of Object.entries(reports)) {
      const paths = fieldsOf(kind).filter(
        (path) => !path.includes("result") && !path.includes("kind"),
      );
      call.write(
        paths.reduce(
          (bytes, path) => inMessage(MESSAGE, bytes, path, text),
          encode({ $case: kind, value }),
        ),
      );
    }

    assert.equal((await answered).outcome, "ok");
    assert.equal((await operations.jobGet(jobId)).state, "dead");
    await until(async () => (await operations.logList({ jobId })).items.length === 1);
  }

  assert.deepEqual([problems, errors], [[], []]);
});
