/**
 * Every operation of the REST API with random input: what its document allows, and what it does not. A server may
 * refuse it, but it must not fail, and no answer may tell what is behind it. BATON_TEST_SEED repeats a run,
 * BATON_TEST_REQUESTS makes it longer.
 */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { FastifyInstance, InjectOptions } from "fastify";

import { createHttpApp } from "../src/api/http/http.ts";
import { COMPATIBILITY_APIS } from "../src/compat/apis.ts";
import { readSecretKeys } from "../src/engine/secrets/domain/sealed-secret.ts";
import { anEngine } from "./an-engine.ts";
import { INTERNALS, ODD_TEXTS, randomFrom } from "./any-value.ts";
import { aDatabase } from "./database.ts";
import type { OpenApiDocument, Operation, Schema } from "./openapi.ts";
import { SEED } from "./seed.ts";
import { suiteCleanup } from "./suite.ts";

const REQUESTS_PER_OPERATION = Number(process.env["BATON_TEST_REQUESTS"] ?? 8);

/** Answers that wait for something are cut off. */
const ANSWER_MS_MAX = 2_000;

/** Values that have broken programs before. */
const ODD: readonly unknown[] = [
  ...ODD_TEXTS,
  ...[null, "\ud800"],
  ...[0, -1, 1.5, 2 ** 31, 2 ** 53, -(2 ** 63), 1e308, true, false, [], {}, [[]], [null]],
  ...[{ constructor: { prototype: 1 } }, { $ref: "#" }, "+275760-09-13"],
  JSON.parse('{"__proto__": {"isAdmin": true}}'),
  JSON.parse(`${"[".repeat(200)}${"]".repeat(200)}`),
];
const NO_ID = "00000000-0000-7000-8000-000000000000";
/** What there is, so that requests come further than to a 404. */
const KNOWN = ["t", "q", "w", "ops", "viewer", "default", NO_ID];

const METHODS = ["GET", "PUT", "POST", "DELETE", "PATCH"] as const;

describe(`REST with any input (BATON_TEST_SEED=${SEED})`, () => {
  const cleanup = suiteCleanup();
  const random = randomFrom(SEED);
  const known = [...KNOWN];
  let app: FastifyInstance;
  let document: OpenApiDocument;
  before(async () => {
    const keys = readSecretKeys("a".repeat(64)) ?? [];
    const engine = await anEngine(await aDatabase(cleanup), cleanup, {
      secretKeys: () => Promise.resolve(keys),
    });
    const { operations } = engine;
    await operations.taskPut({ name: "t" });
    const [job] = await operations.submit([{ task: "t", queue: "q", input: "1" }]);
    const steps = { wait: { wait: { signal: "s" } } };
    await operations.workflowPut({ name: "w", steps });
    const { runId } = await operations.runStart({ workflow: "w", input: "null" });
    known.push(job?.jobId ?? "", runId);
    app = createHttpApp({
      compat: COMPATIBILITY_APIS,
      entrance: engine.entrance,
      version: "0.0.0",
    });
    cleanup.after(() => app.close());
    document = (await app.inject("/api/v1/openapi.json")).json<OpenApiDocument>();
  });

  const pick = <Item>(items: readonly Item[]): Item | undefined =>
    items[Math.floor(random() * items.length)];
  /** A value that fits a schema, with odd ones in some places. */
  const valueOf = (schema: Schema = {}, depth = 0): unknown => {
    if (random() < 0.12) return pick(ODD);
    if (schema.$ref !== undefined) {
      const name = schema.$ref.split("/").at(-1)?.replace("#", "") ?? "";
      return depth > 8 ? null : valueOf(document.components.schemas[name], depth + 1);
    }
    if (schema.const !== undefined) return schema.const;
    if (schema.enum !== undefined) return pick(schema.enum);
    const choice = pick(schema.anyOf ?? schema.oneOf ?? []);
    if (choice !== undefined) return valueOf(choice, depth + 1);
    const type = typeof schema.type === "string" ? schema.type : pick(schema.type ?? []);
    switch (type ?? "") {
      case "integer":
      case "number":
        return pick([0, 1, 2, 100, 1_000, 60_000]);
      case "boolean":
        return random() < 0.5;
      case "null":
        return null;
      case "array":
        return Array.from({ length: Math.floor(random() * 3) }, () =>
          valueOf(schema.items, depth + 1),
        );
      case "object":
        return Object.fromEntries(
          Object.entries(schema.properties ?? {})
            .filter(() => random() < 0.6)
            .map(([name, property]) => [name, valueOf(property, depth + 1)]),
        );
      default:
        return random() < 0.7
          ? pick(known)
          : pick(["5m", "2026-11-22T10:00:00Z", "* * * * *", "a"]);
    }
  };
  const textOf = (schema: Schema | undefined): string => {
    const value = valueOf(schema);
    return typeof value === "string" ? value : JSON.stringify(value);
  };

  const requestOf = (
    method: (typeof METHODS)[number],
    path: string,
    operation: Operation,
  ): InjectOptions => {
    const parameters = operation.parameters ?? [];
    const query = parameters
      .filter((one) => one.in === "query" && random() < 0.5)
      .map(({ name, schema }) => `${name}=${encode(textOf(schema))}`);
    const body = operation.requestBody?.content["application/json"];
    const url = path.replaceAll(/\{[^}]+\}/g, () => encode(textOf({ type: "string" })));
    const text = body && JSON.stringify(valueOf(body.schema));
    return {
      method,
      url: `${url}?${query.join("&")}`,
      headers: { "content-type": "application/json" },
      // Cut off now and then.
      ...(text !== undefined && { payload: random() < 0.03 ? text.slice(0, -1) : text }),
    };
  };

  /** What is wrong with the answer, or undefined. */
  const faultOf = async (request: InjectOptions): Promise<string | undefined> => {
    const signal = AbortSignal.timeout(ANSWER_MS_MAX);
    const answer = await app.inject({ ...request, signal }).catch(() => undefined);
    if (answer === undefined) return undefined;
    const { statusCode, body } = answer;
    const isFine = statusCode < 500 && (statusCode < 400 || !INTERNALS.test(body));
    return isFine ? undefined : `${statusCode} ${body}\n  ${JSON.stringify(request)}`;
  };

  it("never fails for a number in a query that PostgreSQL cannot hold", async () => {
    const urls = Object.entries(document.paths).flatMap(([path, { get }]) =>
      (get?.parameters ?? [])
        .filter(({ schema }) => schema?.type === "integer")
        .flatMap(({ name }) => [2 ** 15, 2 ** 31, 2 ** 63, 1e30].map((n) => `${name}=${BigInt(n)}`))
        .map((query) => `${path.replace("{id}", NO_ID).replace("{name}", "w")}?${query}`),
    );

    const faults = await Promise.all(urls.map((url) => faultOf({ url })));

    assert(urls.length > 40);
    assert.deepEqual(faults.filter(Boolean), []);
  });

  it("never fails, and tells nothing of what is behind it", async () => {
    const faults: (string | undefined)[] = [];
    for (const [path, operations] of Object.entries(document.paths)) {
      for (const method of METHODS) {
        const operation = operations[method.toLowerCase()];
        if (operation === undefined) continue;
        const requests = Array.from({ length: REQUESTS_PER_OPERATION }, () =>
          requestOf(method, path, operation),
        );
        faults.push(...(await Promise.all(requests.map(faultOf))));
      }
    }

    assert(faults.length > 50 * REQUESTS_PER_OPERATION);
    assert.deepEqual(faults.filter(Boolean), []);
  });
});

/** A lone surrogate has no UTF-8 form. */
function encode(text: string): string {
  return encodeURIComponent(text.toWellFormed());
}
