/**
 * Jobs from a Kafka topic. Each message is a job as `POST /api/v1/jobs` takes it. Its offset is committed after the job: a message that
 * comes again leads to the same job by its idempotency key.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { memberOf } from "../api/http/json-body.ts";
import { compileShape, shapeError } from "../api/http/shape.ts";
import { type JobBody as Body, JobBody, jobSpecOf } from "../api/rest/jobs/job-body.ts";
import type { Entrance } from "../app/entrance.ts";
import { AppError, ERRORS } from "../base/errors.ts";
import { exactJson } from "../base/json/exact-json.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import type { Caller } from "../base/scope.ts";
import type { JobSpec } from "../engine/domain/job-spec.ts";
import type { KafkaRecord, TextConsumer, TextMessage } from "./connection.ts";

export interface KafkaJobsOptions {
  readonly topic: string;
  readonly entrance: Pick<Entrance, "enterAs">;
  readonly open: () => Promise<TextConsumer>;
  /** Takes messages that are no jobs, to the topic with `.refused` behind its name. */
  readonly refuse: (records: readonly KafkaRecord[]) => Promise<void>;
  readonly onError: (error: unknown) => void;
}

const CALLER: Caller = { name: "kafka", permissions: new Set(["jobs:submit"]) };
const BATCH_MESSAGES = 500;
const RETRY_MS = 1_000;

const checkBody = compileShape<Body>(JobBody);

export class KafkaJobs {
  readonly #options: KafkaJobsOptions;
  readonly #stopping = new AbortController();
  #running: Promise<void> | undefined;

  constructor(options: KafkaJobsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await this.#consume().catch(this.#options.onError);
      await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  async #consume(): Promise<void> {
    const { topic, open } = this.#options;
    const { signal } = this.#stopping;
    const consumer = await open();
    try {
      const stream = await consumer.consume({
        topics: [topic],
        mode: "committed",
        fallbackMode: "earliest",
        autocommit: false,
      });
      const end = (): void => void stream.close();
      signal.addEventListener("abort", end, { once: true });
      let taken: TextMessage[] = [];
      let accepted: Promise<void>[] = [];
      for await (const message of stream) {
        taken.push(message);
        const accepting = this.#accept(message);
        // When the stream breaks first, nothing awaits it any more: the message comes again.
        accepting.catch(() => undefined);
        accepted.push(accepting);
        // What has arrived already is submitted together.
        if (stream.readableLength > 0 && taken.length < BATCH_MESSAGES) continue;
        await Promise.all(accepted);
        if (signal.aborted) break;
        const last = new Map(taken.map((one) => [one.partition, one]));
        for (const one of last.values()) await one.commit();
        taken = [];
        accepted = [];
      }
    } finally {
      await consumer.close(true);
    }
  }

  /** Submits the job of a message, however long the database is unavailable; or puts the message aside. */
  async #accept(message: TextMessage): Promise<void> {
    const { entrance, refuse, onError } = this.#options;
    const { signal } = this.#stopping;
    const namespace = message.headers.get("baton-namespace");
    while (!signal.aborted) {
      try {
        const operations = await entrance.enterAs(CALLER, namespace);
        await operations.submit([specOf(message)]);
        return;
      } catch (error) {
        if (error instanceof AppError && !ERRORS[error.code].isRetryable) {
          onError(error);
          const { topic, key, value } = message;
          const headers = { "baton-error": `${error.code}: ${error.message}` };
          await refuse([{ topic: `${topic}.refused`, key: key ?? "", value, headers }]);
          return;
        }
        onError(error);
        await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
      }
    }
  }
}

/** @throws AppError malformed_json, payload_too_large, invalid_argument */
function specOf({ topic, partition, offset, value }: TextMessage): JobSpec {
  const json = parseJsonText(Buffer.from(value ?? ""));
  if (json.kind === "invalid") throw new AppError(json.code, json.message);
  const { value: body } = json;
  if (!checkBody(body)) throw shapeError(checkBody.errors);
  const spec = jobSpecOf(body, memberOf(exactJson(body, json.text), "input"));
  return {
    ...spec,
    idempotencyKey: spec.idempotencyKey ?? `kafka/${topic}/${partition}/${offset}`,
  };
}
