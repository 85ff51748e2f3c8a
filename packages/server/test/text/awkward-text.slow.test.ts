/**
 * Awkward text in every text field of every route and unary gRPC method: it is kept exactly, or refused with the name of the field.
 * The tests run in order: the last ones examine what all calls have left behind. BATON_TEST_SEED chooses the texts.
 */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import pg from "pg";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { rest, type Call, type Case } from "../access/calls/call.ts";
import { CAPABILITIES } from "../access/calls/cases.ts";
import { conductor, CONDUCTOR_CHANGES, CONDUCTOR_READS } from "../access/calls/conductor.ts";
import { markedVariants } from "../access/marked-tenant.ts";
import { twoNamespaces, type BusyTenant } from "../access/two-namespaces.ts";
import { aWatchedServer, type WatchedServer } from "../access/watched-server.ts";
import { randomFrom } from "../any-value.ts";
import { present } from "../engine/a-job.ts";
import { SEED } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { KEY } from "./fields.ts";
import { askWith, fieldsOf, type Field, type OpenApi } from "./requests.ts";
import { RICH_CALLS } from "./rich-calls.ts";

const random = randomFrom(SEED);
const pick = <Item>(items: readonly Item[]): Item =>
  present(items[Math.floor(random() * items.length)]);
/** Three bytes each, and not compressible: an entry of an index has 2,704 bytes at most. */
const wide = (length: number): string =>
  Array.from({ length }, () => String.fromCharCode(0x4e00 + Math.floor(random() * 20_000))).join(
    "",
  );
const LARGE = wide(300_000);

const KINDS: Readonly<Record<string, () => string>> = {
  NUL: () => "\0",
  surrogate: () => pick(["\ud83d", "\udc00"]),
  control: () => pick(["\u001b[31m", "\r\n", "\u007f", "\u0001"]),
  bidi: () => pick(["\u202e", "\u2066", "\u0085", "\u2028"]),
  // With the marks around it, the usual bounds of fields.
  long: () => wide(pick([255, 1_000, 1_000]) - 9),
  large: () =>
    LARGE.slice(0, pick([4_000, 4_000, 4_000, 4_000, 4_000, 4_000, 4_000, LARGE.length])),
};

/** Texts have their number on one side and a mark on the other. This finds those that have lost what was between. */
const ALTERED = /zq(\d{5})(?:\uFFFD|\\+u[fF]{3}[dD])*qz/g;

/** What reports on something else is cleaned instead: refusing it would lose the report. */
const CLEANED = /into baton\.(audit|log_line|refusal|notification)/;

const GROUPS: readonly (readonly [string, readonly Call[]])[] = [
  ...Object.entries(CAPABILITIES).map(
    ([name, cases]) => [name, Object.values(cases).flatMap(callsOf)] as const,
  ),
  ["Conductor's API", [...CONDUCTOR_READS, ...CONDUCTOR_CHANGES]],
  ["definitions", RICH_CALLS],
];

function callsOf({
  shows = [],
  changes = [],
  same = [],
  others = [],
  renew,
}: Case): readonly Call[] {
  return [...shows, ...changes, ...same, ...others].map((call) => ({
    ...(renew && { renew }),
    ...call,
  }));
}

describe(`awkward text (BATON_TEST_SEED=${SEED})`, () => {
  const cleanup = suiteCleanup();
  let server: WatchedServer;
  let openApi: OpenApi;
  let authorization: string;
  const tenants: BusyTenant[] = [];
  /** By the number of a text. */
  const sent: string[] = [];

  const altered = new Set<string>();

  /** The driver writes U+FFFD for a lone surrogate. Looking at the tables would miss what later calls have overwritten. */
  function noteAltered({ text = "", values = [] }: Partial<pg.QueryConfig<unknown[]>>): void {
    if (!/insert into|update /.test(text) || CLEANED.test(text)) return;
    // The copy of a notification, which was cleaned.
    if (text.includes("into baton.undelivered") && values[0] === "notifications") return;
    for (const [, number] of values.join(" ").toWellFormed().matchAll(ALTERED))
      altered.add(`${sent[Number(number)]}: ${text.trim().slice(0, 80)}`);
  }

  before(async () => {
    const query = Reflect.get(pg.Client.prototype, "query");
    Reflect.set(
      pg.Client.prototype,
      "query",
      function (this: pg.Client, ...given: [pg.QueryConfig]): unknown {
        noteAltered(given[0]);
        return Reflect.apply(query, this, given);
      },
    );
    cleanup.after(() => void Reflect.set(pg.Client.prototype, "query", query));
    server = await aWatchedServer(cleanup);
    const operations = await server.doors.engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
    authorization = (await operations.keyCreate({ name: "admin", roles: ["admin"] })).key;
    openApi = (await server.doors.app.inject("/api/v1/openapi.json")).json<OpenApi>();
  });

  async function aTenant(): Promise<BusyTenant> {
    const { doors } = server;
    const { theirs } = await twoNamespaces(doors, doors.hookUrl);
    const [tenant] = (await markedVariants({ ...theirs, authorization }, doors)).variants;
    tenants.push(present(tenant));
    return present(tenant);
  }

  async function problemsOf(call: Call, first: BusyTenant): Promise<readonly string[]> {
    const { doors } = server;
    let tenant = first;
    let isUsedUp = true;
    const renewed = async (): Promise<BusyTenant> => {
      if (isUsedUp) tenant = { ...tenant, ...(await call.renew?.(tenant, doors)) };
      return tenant;
    };
    const ask = async (field: Field, text: string) => {
      const answer = await askWith(call, await renewed(), doors, field, text);
      isUsedUp = answer.outcome === "ok";
      return answer;
    };
    const problems: string[] = [];
    if (RICH_CALLS.includes(call)) {
      const { outcome, text } = await call.ask(await renewed(), tenant, doors);
      if (outcome !== "ok") problems.push(`${call.through} is refused as it is: ${text}`);
    }
    for (const field of await fieldsOf(call, await renewed(), doors, openApi)) {
      const takesText = (await ask(field, "plain")).outcome === "ok";
      for (const [kind, awkward] of Object.entries(KINDS)) {
        const where = `${call.through} ${field.in} ${field.path.join(".")} with ${kind}`;
        const number = String(sent.push(where) - 1).padStart(5, "0");
        const { outcome, text } = await ask(field, `zq${number}${awkward()}qz`);
        const isFine =
          outcome === "ok" ||
          (outcome === "refused" && (!takesText || text.includes(number) || names(text, field)));
        if (!isFine) problems.push(`${where}: ${outcome}: ${text.slice(0, 300)}`);
      }
    }
    return problems;
  }

  for (const [name, calls] of GROUPS) {
    it(`is accepted, or refused with the name of its field, by the calls of ${name}`, async () => {
      const tenant = await aTenant();
      const problems: string[] = [];

      for (const call of calls) problems.push(...(await problemsOf(call, tenant)));

      assert.deepEqual(problems, []);
    });
  }

  it("reached PostgreSQL unchanged", () => {
    assert.deepEqual([...altered], []);
  });

  it("breaks no list or search", async () => {
    const reads = GROUPS.flatMap(([, calls]) => calls).filter(({ through }) =>
      /^GET (?!.*events)[^{]*$|\/List\w*$/.test(through),
    );
    const broken: string[] = [];

    for (const one of tenants) {
      for (const call of reads) {
        const { outcome, text } = await call.ask(one, one, server.doors);
        if (outcome === "broken") broken.push(`${call.through}: ${text}`);
      }
    }
    const tenant = present(tenants.at(-1));
    for (const { id } of (await tenant.operations.runList({ limit: 400 })).items) {
      const routes = [`GET /api/workflow/${id}`, `GET /api/v1/runs/${id}`];
      const answers = await Promise.all(
        routes.map((route) => rest(route).ask(tenant, tenant, server.doors)),
      );
      broken.push(...answers.filter(({ outcome }) => outcome === "broken").map(({ text }) => text));
    }
    assert.deepEqual([...new Set(broken)], []);
  });

  it("keeps no task from Conductor's workers", async () => {
    const tenant = present(tenants.at(-1));
    const queued = async () =>
      (await tenant.operations.jobList({ filter: { task: "shared", states: ["queued"] } })).items
        .length;
    assert.ok((await queued()) > 20);

    await until(async () => {
      await conductor(tenant, server.doors, "GET /tasks/poll/batch/shared?count=100&timeout=200");
      return (await queued()) === 0;
    });
  });

  it("is in notifications, and stops none", async () => {
    const { operations } = present(tenants[0]);
    await operations.channelApply({
      channels: [{ name: "hook", kind: "slack", url: server.doors.hookUrl }],
      rules: [
        { name: "each", events: ["run_failed"], channels: ["hook"], groupMs: 0, repeatMs: 0 },
      ],
    });

    for (const [kind, awkward] of Object.entries(KINDS)) {
      const steps = { stop: { end: { state: "failed", reason: "${input}" } } };
      await operations.runStart({
        definition: { name: "failing", steps },
        input: JSON.stringify(`told-${kind}${awkward()}`),
      });
      await until(() => server.notifications.some((request) => request.includes(`told-${kind}`)));
    }
  });

  it("stops no loop, and causes no error in the server's log", async () => {
    const { findings, setAside } = await present(tenants[0]).operations.diagnose();

    assert.deepEqual(
      [findings.filter(({ check }) => check.startsWith("risk: loop_")), setAside],
      [[], []],
    );
    assert.deepEqual(
      server.log.filter((line) => /"level":[56]0/.test(line)),
      [],
    );
  });
});

/** A name in a path is what the route is about, and a new member has no name but the text. */
function names(refusal: string, { in: place, path }: Field): boolean {
  const plain = (text: string): string => text.toLowerCase().replaceAll(/[_ -]/g, "");
  const own = path
    .filter((name) => typeof name === "string" && name !== KEY)
    .map((name) => plain(String(name)).replace(/s$/, ""));
  return place === "path" || own.length === 0 || own.some((name) => plain(refusal).includes(name));
}
