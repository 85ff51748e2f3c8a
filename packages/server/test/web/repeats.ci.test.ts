/** Changes that are sent twice with the header Baton-Request-Id. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { request as httpRequest } from "node:http";
import { before, describe, it, type TestContext } from "node:test";

import { createHttpApp } from "../../src/api/http/http.ts";
import { requestRecordPrune, responsePrune } from "../../src/app/store/request-record.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aServer } from "../cli.ts";
import { aDatabase } from "../database.ts";
import { untilLockWaits } from "../lock-waits.ts";
import { onServer } from "../run-postgres.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";

interface Change {
  /** The method, and the path below /api/v1. */
  readonly line: string;
  readonly body?: object;
  readonly headers: Readonly<Record<string, string>>;
}

interface Answer {
  readonly status: number;
  readonly headers: readonly (string | null)[];
  readonly text: string;
}

function aChange(line: string, body?: object, headers: Change["headers"] = {}): Change {
  return { line, ...(body && { body }), headers: { "baton-request-id": randomUUID(), ...headers } };
}

/** Without its request id, each arrival would store another event. */
function anEmit(name: string, headers: Change["headers"] = {}): Change {
  return aChange("POST /app-events", { name, payload: 1 }, headers);
}

async function send(origin: string, { line, body, headers }: Change): Promise<Answer> {
  const [method = "", path = ""] = line.split(" ");
  const response = await fetch(`${origin}/api/v1${path}`, {
    method,
    headers: { ...headers, ...(body && { "content-type": "application/json" }) },
    ...(body && { body: JSON.stringify(body) }),
  });
  return {
    status: response.status,
    headers: ["content-type", "etag", "location"].map((name) => response.headers.get(name)),
    text: await response.text(),
  };
}

function fieldOf({ text }: Answer, name: string): unknown {
  return Reflect.get(Object(JSON.parse(text)), name);
}

function problemOf(answer: Answer): string {
  return `${answer.status} ${String(fieldOf(answer, "code"))}`;
}

async function countOf(
  origin: string,
  list: string,
  headers: Change["headers"] = {},
): Promise<number> {
  const items = fieldOf(await send(origin, { line: `GET ${list}`, headers }), "items");
  assert.ok(Array.isArray(items));
  return items.length;
}

async function twoServers(cleanup: Pick<TestContext, "after">) {
  const settings = { BATON_SECRETS_KEY: "ab".repeat(32) };
  const first = await aServer(cleanup, settings);
  const second = await aServer(cleanup, { ...settings, DATABASE_URL: first.databaseUrl });
  const connection = { connectionString: first.databaseUrl };
  const one = `http://127.0.0.1:${first.httpPort}`;
  assert.ok((await send(one, aChange("PUT /tasks/t", {}))).status < 300);
  return {
    one,
    other: `http://127.0.0.1:${second.httpPort}`,
    connection,
    execute: (text: string) => onServer(connection, (client) => client.query(text)),
  };
}

describe("a change with a request id", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof twoServers>>;
  before(async () => {
    site = await twoServers(cleanup);
  });

  it("can be sent to every route, except those that change nothing or sign in", async () => {
    const paths = fieldOf(await send(site.one, aChange("GET /openapi.json")), "paths");

    const changes = Object.entries<object>(Object(paths)).flatMap(([path, methods]) =>
      Object.entries<unknown>({ ...methods })
        .filter(([method]) => path.startsWith("/api/v1/") && !/^(get|parameters)$/.test(method))
        .map(([method, operation]) => ({
          line: `${method} ${path.slice("/api/v1".length)}`,
          takesId: JSON.stringify(operation).includes("#/components/parameters/RequestId"),
        })),
    );

    assert.ok(changes.length > 70);
    assert.deepEqual(changes.flatMap(({ line, takesId }) => (takesId ? [] : line)).toSorted(), [
      "delete /session",
      "post /runs/{id}/repair-plan",
      "post /schedules/preview",
      "post /schedules/{name}/plan",
      "post /session",
      "post /token",
      "post /workflow-checks",
    ]);
  });

  for (const [change, list] of [
    [anEmit("concurrent"), "/app-events?name=concurrent"],
    [aChange("POST /jobs", { task: "t", tags: ["one"] }), "/jobs?tag=one"],
    [aChange("POST /jobs/bulk", { jobs: [{ task: "t", tags: ["bulk"] }] }), "/jobs?tag=bulk"],
    [aChange("POST /bulk-changes", { kind: "cancel", filter: { tag: "none" } }), "/bulk-changes"],
  ] as const) {
    it(`has one effect and one response on two servers at once: ${change.line}`, async () => {
      const { one, other } = site;
      const earlier = await countOf(one, list);

      const answers = await Promise.all([one, other, one, other].map((to) => send(to, change)));
      const late = await send(other, change);

      assert.ok(late.status < 300, late.text);
      assert.deepEqual(answers, [late, late, late, late]);
      assert.equal(await countOf(one, list), earlier + 1);
    });
  }

  it("succeeds again where a new request would fail its precondition or find nothing", async () => {
    const put = aChange(
      "PUT /secrets/a",
      { value: "secret", tasks: ["t"] },
      { "if-none-match": "*" },
    );
    const remove = aChange("DELETE /secrets/a");

    const created = await send(site.one, put);
    assert.equal(created.status, 200, created.text);
    assert.deepEqual(await send(site.other, put), created);

    const removed = await send(site.one, remove);
    assert.equal(removed.status, 204);
    assert.deepEqual(await send(site.other, remove), removed);
    assert.equal((await send(site.one, aChange(remove.line))).status, 404);
  });

  it("refuses another request with its id, and says that the first was carried out", async () => {
    const first = anEmit("conflict");
    await send(site.one, first);

    for (const different of [
      { ...first, body: { name: "conflict", payload: 2 } },
      { ...first, line: "POST /jobs", body: { task: "t" } },
      { ...first, headers: { ...first.headers, "if-match": "*" } },
    ]) {
      const answer = await send(site.other, different);
      assert.equal(problemOf(answer), "409 idempotency_conflict");
      assert.match(answer.text, /was carried out/);
    }
    assert.equal(await countOf(site.one, "/app-events?name=conflict"), 1);
  });

  it("does not use up its id by a refusal or a dry run", async () => {
    const { headers } = anEmit("corrected");
    const dryRun = { name: "corrected", isDryRun: true };

    const answers = [
      await send(site.one, { line: "DELETE /secrets/missing", headers }),
      await send(site.other, { line: "POST /app-events/deletions", body: dryRun, headers }),
      await send(site.other, anEmit("corrected", headers)),
    ];

    assert.deepEqual(
      answers.map(({ status }) => status),
      [404, 200, 200],
    );
  });

  it("is refused unless the id is a UUID", async () => {
    const answer = await send(site.one, anEmit("invalid", { "baton-request-id": "1" }));

    assert.equal(problemOf(answer), "400 invalid_argument");
    assert.equal(await countOf(site.one, "/app-events?name=invalid"), 0);
  });

  it("is finished and recorded after its client has disconnected", async () => {
    const put = aChange(
      "PUT /secrets/b",
      { value: "secret", tasks: ["t"] },
      { "if-none-match": "*" },
    );

    const { repeat } = await onServer(site.connection, async (client) => {
      await client.query("begin; lock table baton.secret in exclusive mode");
      const headers = { ...put.headers, "content-type": "application/json" };
      const first = httpRequest(`${site.one}/api/v1/secrets/b`, { method: "PUT", headers });
      first.end(JSON.stringify(put.body));
      await untilLockWaits(site.connection, { table: "baton.secret" });
      await once(first.destroy(), "error");
      const waiting = send(site.other, put);
      await client.query("commit");
      return { repeat: waiting };
    });

    assert.equal((await repeat).status, 200);
  });
});

describe("a change whose outcome was not recorded", () => {
  /** Leaves in the database what a crash leaves if it comes between the commit of a change and the record of its response. */
  async function sendAndCrash(t: TestContext, change: Change) {
    const site = await twoServers(testCleanup(t));
    await site.execute("alter table baton.request_record add check (state <> 'done') not valid");
    const first = await send(site.one, change);
    await site.execute(
      "update baton.request_record set started_at = started_at - interval '20 minutes' where state = 'running'",
    );
    return { ...site, first };
  }

  it("is not made again, and its repeat says to check", async (t) => {
    const change = anEmit("crashed");
    const { other } = await sendAndCrash(t, change);

    assert.equal(problemOf(await send(other, change)), "409 outcome_unknown");
    assert.equal(await countOf(other, "/app-events?name=crashed"), 1);
  });

  it("is answered from its receipt if it is a submit", async (t) => {
    const change = aChange("POST /jobs", { task: "t" });
    const { other, first } = await sendAndCrash(t, change);

    const repeat = await send(other, change);
    const different = await send(other, { ...change, body: { task: "t", priority: 1 } });

    assert.deepEqual([repeat.status, fieldOf(repeat, "id")], [201, fieldOf(first, "id")]);
    assert.equal(problemOf(different), "409 idempotency_conflict");
    assert.equal(await countOf(other, "/jobs"), 1);
  });

  it("is tried again after an error of the server only if it has a receipt", async (t) => {
    const { one, other, execute } = await twoServers(testCleanup(t));
    const put = aChange("PUT /secrets/a", { value: "secret", tasks: ["t"] });
    const submit = aChange("POST /jobs", { task: "t" });
    const tables = ["baton.secret", "baton.receipt"];
    for (const table of tables)
      await execute(`alter table ${table} add constraint broken check (false) not valid`);
    assert.ok((await send(one, put)).status >= 500);
    assert.ok((await send(one, submit)).status >= 500);
    for (const table of tables) await execute(`alter table ${table} drop constraint broken`);

    assert.equal(problemOf(await send(other, put)), "409 outcome_unknown");
    assert.equal((await send(other, submit)).status, 201);
    assert.equal(await countOf(other, "/jobs"), 1);
  });
});

describe("the stored response of a change", () => {
  async function aSite(t: TestContext) {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const { entrance, operations } = await anEngine(db, cleanup, { access: {}, audit: "database" });
    const app = createHttpApp({ entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
    const origin = await app.listen({ host: "127.0.0.1", port: 0 });
    const as = async (name: string, role = "admin") => ({
      authorization: (await operations.keyCreate({ name, roles: [role] })).key,
    });
    const stored = async (): Promise<string> => {
      await until(async () => {
        const open = await db.query(sql`select from baton.request_record where state = 'running'`);
        return open.length === 0;
      });
      return JSON.stringify(await db.query(sql`select * from baton.request_record`));
    };
    return { db, operations, origin, as, stored, ann: await as("ann") };
  }

  const withHeaders = (change: Change, headers: Change["headers"]): Change => ({
    ...change,
    headers: { ...change.headers, ...headers },
  });

  it("goes only to its caller, in its namespace, with the same permissions", async (t) => {
    const { origin, as, ann } = await aSite(t);
    const change = anEmit("own", ann);
    const again = (headers: Change["headers"]) => send(origin, withHeaders(change, headers));
    const first = await again({});
    await send(origin, aChange("PUT /tasks/t", {}, { ...ann, "baton-namespace": "other" }));

    assert.deepEqual(await again(await as("ann")), first);
    assert.equal(problemOf(await again(await as("ann", "viewer"))), "403 permission_denied");
    assert.equal(problemOf(await again(await as("ann", "operator"))), "409 already_done");
    assert.equal(await countOf(origin, "/app-events?name=own", ann), 1);
    for (const headers of [await as("bob"), { "baton-namespace": "other" }]) {
      const answer = await again(headers);
      assert.equal(answer.status, 200);
      assert.notEqual(fieldOf(answer, "id"), fieldOf(first, "id"));
    }
  });

  it("is not given to the holder of a run token for another subject", async (t) => {
    const { origin, ann } = await aSite(t);
    const definition = { name: "waits", steps: { a: { wait: { signal: "end" } } } };
    const started = await send(origin, aChange("POST /runs", { definition }, ann));
    const run = `/runs/${String(fieldOf(started, "runId"))}`;
    const message = aChange("POST /live/messages", { name: "note", payload: 1 });

    for (const subject of ["one", "one", "two"]) {
      const grant = { messages: ["note"], subject };
      const token = fieldOf(await send(origin, aChange(`POST ${run}/tokens`, grant, ann)), "token");
      const answer = await send(origin, withHeaders(message, { authorization: String(token) }));
      assert.equal(answer.status, 204);
    }

    const shown = await send(origin, { line: `GET ${run}`, headers: ann });
    assert.equal(fieldOf(shown, "unreadCount"), 2);
  });

  it("is no second change in the audit log", async (t) => {
    const { origin, operations, ann } = await aSite(t);
    const change = anEmit("first", ann);
    const emitted = async () =>
      (await operations.auditList({})).items.flatMap(({ operation, object }) =>
        operation === "appEventEmit" ? [object] : [],
      );

    for (const one of [change, change, anEmit("last", ann)]) await send(origin, one);
    await until(async () => (await emitted()).includes("last"));

    assert.equal((await emitted()).filter((name) => name === "first").length, 1);
  });

  it("never holds a new API key", async (t) => {
    const { origin, operations, stored, ann } = await aSite(t);
    const change = aChange("POST /keys", { name: "new", roles: ["viewer"] }, ann);

    const key = String(fieldOf(await send(origin, change), "key"));
    const repeat = await send(origin, change);

    assert.equal(problemOf(repeat), "409 already_done");
    assert.match(repeat.text, /Revoke the key/);
    assert.ok(!(await stored()).includes(key));
    assert.equal((await operations.keyList()).filter(({ name }) => name === "new").length, 1);
  });

  it("is deleted by an erasure, which itself can be repeated", async (t) => {
    const { origin, stored, ann } = await aSite(t);
    const event = { name: "paid", id: "ann-lee", tags: ["customer:42"] };
    const emit = aChange("POST /app-events", event, ann);
    const erasure = { kind: "erase", filter: { tag: "customer:42" } };
    const erase = aChange("POST /bulk-changes", erasure, ann);
    await send(origin, emit);
    assert.match(await stored(), /ann-lee/);

    const first = await send(origin, erase);
    await until(async () => !(await stored()).includes("ann-lee"));

    assert.equal(problemOf(await send(origin, emit)), "409 already_done");
    assert.deepEqual(await send(origin, erase), first);
  });

  it("is deleted after an hour, and its change is not made again for a day", async (t) => {
    const { db, origin, stored, ann } = await aSite(t);
    const change = anEmit("old", ann);
    const passHours = async (hours: number): Promise<void> => {
      await db.query(sql`
        update baton.request_record set started_at = started_at - ${hours}::integer * interval '1 hour'`);
      await responsePrune(db, 100);
      await requestRecordPrune(db, 100);
    };
    const eventId = String(fieldOf(await send(origin, change), "id"));
    assert.ok((await stored()).includes(eventId));

    await passHours(23);
    assert.ok(!(await stored()).includes(eventId));
    assert.equal(problemOf(await send(origin, change)), "409 already_done");
    assert.equal(await countOf(origin, "/app-events?name=old", ann), 1);

    await passHours(1);
    assert.equal(await stored(), "[]");
  });
});
