/** Calls every list, count and bulk change of the REST API with each of its filters and each pair of them, as its schema declares them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createHttpApp } from "../src/api/http/http.ts";
import { readSecretKeys } from "../src/engine/secrets/domain/sealed-secret.ts";
import { anEngine } from "./an-engine.ts";
import { aDatabase } from "./database.ts";
import type { OpenApiDocument, Operation, Schema } from "./openapi.ts";
import { suiteCleanup } from "./suite.ts";

type Values = Readonly<Record<string, unknown>>;

interface Route {
  readonly name: string;
  readonly filters: Readonly<Record<string, Schema>>;
  readonly call: (filter: Values) => Promise<{ statusCode: number; body: string }>;
}

const cleanup = suiteCleanup();
const engine = await anEngine(await aDatabase(cleanup), cleanup, {
  secretKeys: () => Promise.resolve(readSecretKeys("a".repeat(64)) ?? []),
});
const app = createHttpApp({ entrance: engine.entrance, version: "0.0.0" });
cleanup.after(() => app.close());
const document = (await app.inject("/api/v1/openapi.json")).json<OpenApiDocument>();

/** @returns the id of what was created, if it has one */
async function created(method: "PUT" | "POST", path: string, body: Values): Promise<string> {
  const answer = await app.inject({ method, url: `/api/v1${path}`, body });
  assert(answer.statusCode < 300, answer.body);
  const { id = "", runId = id } = answer.json<{ id?: string; runId?: string }>();
  return runId;
}
await created("PUT", "/tasks/t", {});
await created("PUT", "/workflows/t", { name: "t", steps: { t: { wait: { signal: "s" } } } });
await created("PUT", "/schedules/t", { rule: { cron: "0 0 1 1 *" }, job: { task: "t" } });
await created("PUT", "/secrets/t", { value: "s".repeat(32), tasks: ["webhook:t"] });
await created("PUT", "/webhooks/t", { scheme: "github", secrets: ["t"], task: "t" });
const keyId = await created("POST", "/keys", { name: "t", roles: ["viewer"] });
const jobId = await created("POST", "/jobs", { task: "t", queue: "t", tags: ["t"] });
const runId = await created("POST", "/runs", { workflow: "t" });

/** The schemas do not say which of these a string must be, so each is tried. */
const STRINGS = [
  "t",
  jobId,
  runId,
  keyId,
  "2020-01-01T00:00:00Z",
  "err_0123456789abcdef",
  "default",
];
/** What requests need besides their filter. */
const REQUIRED: Readonly<Record<string, Values & { readonly filter?: Values }>> = {
  "/api/v1/search": { q: "some" },
  "/api/v1/bulk-changes": { kind: "cancel" },
  "/api/v1/runs/changes": { kind: "cancel", isDryRun: true },
  "/api/v1/runs/moves": {
    to: "1.0.0",
    isDryRun: true,
    filter: { workflow: "t", pinnedVersion: "t" },
  },
};
/** These are no lists or counts: they stream, or read one thing. */
const NO_LISTS = /\/live\/|\/(events|state|find|verification)$/;

function resolved(schema: Schema = {}): Schema {
  const name = schema.$ref?.split("/").at(-1)?.replace("#", "");
  return name === undefined ? schema : resolved(document.components.schemas[name]);
}

function valuesOf(given: Schema | undefined): readonly unknown[] {
  const schema = resolved(given);
  if (schema.const !== undefined) return [schema.const];
  if (schema.enum !== undefined) return schema.enum.filter((value) => value !== null);
  if (schema.anyOf !== undefined) return schema.anyOf.flatMap(valuesOf);
  const [type] = [schema.type].flat();
  if (type === "array") return valuesOf(schema.items).map((value) => [value]);
  if (type === "boolean") return [true, false];
  if (type === "integer" || type === "number") return [1, 1_000];
  return type === "null" ? [] : STRINGS;
}

function listAt(path: string, { parameters = [] }: Operation): readonly Route[] {
  const query = parameters.filter((one) => one.in === "query");
  const isList = !path.includes("{") || query.some(({ name }) => name === "limit");
  if (!isList || query.length === 0 || NO_LISTS.test(path)) return [];
  const url = path
    .replace("{id}", path.includes("/runs/") ? runId : jobId)
    .replaceAll(/\{\w+\}/g, "t");
  const filters = query.filter(({ name }) => name !== "cursor");
  const call: Route["call"] = (filter) => {
    const entries = Object.entries({ ...REQUIRED[path], ...filter });
    return app.inject({
      url,
      query: Object.fromEntries(entries.map(([name, value]) => [name, String(value)])),
    });
  };
  return [
    {
      name: `GET ${path}`,
      filters: Object.fromEntries(filters.map(({ name, schema = {} }) => [name, schema])),
      call,
    },
  ];
}

function changeAt(path: string, { requestBody }: Operation): readonly Route[] {
  const body = resolved(requestBody?.content["application/json"]?.schema);
  const filters = resolved(body.properties?.["filter"]).properties;
  if (filters === undefined) return [];
  const call: Route["call"] = (filter) =>
    app.inject({
      method: "POST",
      url: path,
      body: { ...REQUIRED[path], filter: { ...REQUIRED[path]?.filter, ...filter } },
    });
  return [{ name: `POST ${path}`, filters, call }];
}

const paths = Object.entries(document.paths);
const routes = [
  ...paths.flatMap(([path, { get }]) => (get ? listAt(path, get) : [])),
  ...paths.flatMap(([path, { post }]) => (post ? changeAt(path, post) : [])),
];

describe("filters", () => {
  it("are found for jobs and runs", () => {
    const names = routes.map(({ name }) => name);

    for (const name of ["GET /api/v1/jobs/count", "GET /api/v1/runs", "POST /api/v1/jobs/cancel"])
      assert(names.includes(name), name);
  });

  for (const { name, filters, call } of routes) {
    it(`of ${name} work alone and in pairs`, async () => {
      const faults: string[] = [];
      let refusal = "";
      const accepts = async (filter: Values): Promise<boolean> => {
        const { statusCode, body } = await call(filter);
        if (statusCode >= 500) faults.push(`${JSON.stringify(filter)}: ${statusCode} ${body}`);
        if (statusCode >= 300) refusal = body;
        return statusCode < 300;
      };

      const earlier: Values[] = [];
      for (const [field, schema] of Object.entries(filters)) {
        const accepted: Values[] = [];
        for (const value of valuesOf(schema))
          if (await accepts({ [field]: value })) accepted.push({ [field]: value });
        const [first] = accepted;
        if (first === undefined) faults.push(`no value of ${field} was accepted: ${refusal}`);
        for (const other of earlier) await accepts({ ...other, ...first });
        earlier.push({ ...first });
      }

      assert.deepEqual(faults, []);
    });
  }
});
