/**
 * No payload or credential gets where it does not belong. Each kind has a marker, and audiences.ts says who may see it. Every call
 * is made by the administrator, for whom it must succeed, and at once by each restricted caller. The tests run in order: the last
 * ones examine what all calls have left behind.
 */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { within } from "../../../../test/until.ts";
import {
  ADMINISTRATOR_ROLE,
  BUILT_IN_ROLES,
  type KeyRequest,
} from "../../src/access/domain/access.ts";
import type { Entrance } from "../../src/app/entrance.ts";
import { DECLARATIONS } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR, PERMISSIONS, type Permission } from "../../src/base/scope.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { APPROVAL_TOKEN, AUDIENCES, CREDENTIAL, type Audience, type Rights } from "./audiences.ts";
import { rest, type Call, type Case } from "./calls/call.ts";
import { CAPABILITIES } from "./calls/cases.ts";
import { CONDUCTOR_CHANGES, CONDUCTOR_READS, haveConductorDefinitions } from "./calls/conductor.ts";
import type { Doors } from "./calls/doors.ts";
import { markedVariants } from "./marked-tenant.ts";
import { encodingsOf, marker, MARKER_NAMES, markerJson } from "./markers.ts";
import { SECRET, twoNamespaces, type BusyTenant } from "./two-namespaces.ts";
import { aWatchedServer, type WatchedServer } from "./watched-server.ts";

interface Caller extends Rights {
  readonly name: string;
  readonly authorization: string | undefined;
}

/** A call, and the operation that it must reach. */
interface Way extends Call {
  readonly operation?: string;
}

/** Routes that call no operation and have the same content for everyone. */
const STATIC_ROUTE =
  /^\S+ \/(health|(ui|docs)(\/\*)?|api\/v1\/(docs(\/.*)?|openapi\.json|session\/ways))?$/;
/** The secret part of any API key or session, also of those that the calls create. */
const ANY_CREDENTIAL = /baton_[0-9a-f]{16}_([0-9a-f]{48})/g;
const ANY_RUN_TOKEN = /run_eyJ[\w-]+\.([\w-]+)/g;
const ANY_APPROVAL_LINK = /\/approvals\/[\w-]+\.([\w-]+)/g;
/** Streams have no deadline, and a test that hangs does not say where. */
const ANSWER_MS_MAX = 300_000;
const ELSEWHERE = "elsewhere";

const GROUPS = [
  ...Object.entries(CAPABILITIES).map(([name, cases]) => {
    const ways = Object.entries(DECLARATIONS).flatMap(([operation, { permission, isChange }]) => {
      const found: Readonly<Record<string, Case | undefined>> = cases;
      const { shows = [], changes = [], same = [], others = [], renew } = found[operation] ?? {};
      const isRead = !(isChange ?? !/^none$|:read$/.test(permission));
      return [...shows, ...changes, ...same, ...others].map((call) => ({
        ...(renew && { renew }),
        ...call,
        operation,
        // A call with a renewal of its own uses something up.
        isRead: isRead && call.renew === undefined,
      }));
    });
    return {
      name,
      reads: ways.filter(({ isRead }) => isRead),
      changes: ways.filter(({ isRead }) => !isRead),
    };
  }),
  { name: "Conductor's API", reads: CONDUCTOR_READS, changes: CONDUCTOR_CHANGES },
];

describe("payloads and credentials", () => {
  const cleanup = suiteCleanup();
  let server: WatchedServer;
  let admin: Caller;
  let callers: readonly Caller[];
  let workerLog: string;
  let variants: readonly BusyTenant[];
  /** By a text that must not spread. */
  const watched = new Map<
    string,
    { readonly name: string; readonly forms: readonly string[] } & Audience
  >();
  const seenByAdmin = new Set<string>();
  const succeeded = new Set<string>();

  const watchFor = (name: string, text: string, audience: Audience): void =>
    void watched.set(text, { name, forms: encodingsOf(text), ...audience });
  const watchTokens = (text: string): void => {
    for (const [, secret = ""] of text.matchAll(ANY_CREDENTIAL))
      watchFor("a credential", secret, CREDENTIAL);
    for (const [, secret = ""] of text.matchAll(ANY_RUN_TOKEN))
      watchFor("a run token", secret, CREDENTIAL);
    for (const [, secret = ""] of text.matchAll(ANY_APPROVAL_LINK)) {
      watchFor("an approval token", secret, APPROVAL_TOKEN);
    }
  };
  const foundIn = (text: string) =>
    [...watched.values()].filter(({ forms }) => forms.some((form) => text.includes(form)));

  const aTenant = async (): Promise<BusyTenant> => {
    const { theirs } = await twoNamespaces(server.doors, server.doors.hookUrl);
    return { ...theirs, authorization: admin.authorization };
  };

  /** Makes a call. @returns whether it succeeded, and what is wrong with its answer */
  const attempt = async (way: Way, caller: Caller, theirs: BusyTenant) => {
    const { authorization, name } = caller;
    watchTokens(`/approvals/${theirs.approvalToken}`);
    server.reached.clear();
    const { outcome, text, metadata } = await within(
      ANSWER_MS_MAX,
      `the answer of ${way.through} to ${name}`,
      way.ask({ ...theirs, authorization }, theirs, server.doors),
    );
    const whole = `${text} ${metadata}`;
    const shown =
      way.isIssuing === true && authorization ? whole.replaceAll(authorization, "") : whole;
    if (way.isIssuing !== true) watchTokens(shown);
    const found = foundIn(shown);
    watchTokens(shown);

    const problems = found
      .filter(({ maySee }) => !maySee(caller, way))
      .map((one) => `sees ${one.name}`);
    if (outcome === "broken") problems.push(`gets an internal error: ${text}`);
    if (caller.permissions.length === 0 && whole.includes(SECRET))
      problems.push("sees a text of the namespace");
    if (caller === admin) {
      for (const one of found) seenByAdmin.add(one.name);
      if (outcome !== (way.isRefused === true ? "refused" : "ok"))
        problems.push(`is ${outcome}: ${text}`);
      if (outcome === "ok") succeeded.add(way.through);
      if (outcome === "ok" && server.reached.has(way.operation ?? ""))
        succeeded.add(way.operation ?? "");
    }
    return {
      isDone: outcome === "ok",
      problems: problems.map((problem) => `${way.through}: ${name} ${problem}`),
    };
  };

  before(async () => {
    server = await aWatchedServer(cleanup);
    [admin, ...callers] = await allCallers(server.doors);
    for (const { authorization = "" } of [admin, ...callers]) watchTokens(authorization);
    for (const name of MARKER_NAMES) watchFor(name, marker(name), AUDIENCES[name]);
    const marked = await markedVariants(await aTenant(), server.doors);
    variants = marked.variants;
    watchTokens(marked.link);
    workerLog = marked.workerLog.join("\n");
    await until(() => server.notifications.filter((one) => one.includes("careless")).length >= 3);
  });

  for (const { name, reads, changes } of GROUPS) {
    it(`are shown only to those who may see them by the reads of ${name}`, async () => {
      const problems: string[] = [];

      for (const way of reads) {
        const distinct = new Map(variants.toReversed().map((one) => [way.request?.(one), one]));
        for (const theirs of distinct.values()) {
          problems.push(...(await attempt(way, admin, theirs)).problems);
          const answers = await Promise.all(callers.map((caller) => attempt(way, caller, theirs)));
          problems.push(...answers.flatMap((answer) => answer.problems));
        }
      }

      assert.deepEqual([...new Set(problems)], []);
    });

    it(`are shown only to those who may see them by the changes of ${name}`, async () => {
      let theirs = await aTenant();
      if (changes === CONDUCTOR_CHANGES) await haveConductorDefinitions(theirs, server.doors);
      const problems: string[] = [];

      for (const way of changes) {
        let isUsedUp = true;
        for (const caller of [admin, ...callers]) {
          if (isUsedUp) theirs = { ...theirs, ...(await way.renew?.(theirs, server.doors)) };
          const answer = await attempt(way, caller, theirs);
          isUsedUp = answer.isDone;
          problems.push(...answer.problems);
        }
      }

      assert.deepEqual(problems, []);
    });
  }

  it("were asked for by a valid call of every operation, route and method", () => {
    const { routes, methods } = server.doors;

    const ways = [
      ...Object.keys(DECLARATIONS),
      ...routes.filter((route) => !STATIC_ROUTE.test(route)),
      ...methods,
    ];

    // "`GET` answers 404: values never leave the server", see docs/conductor.md.
    assert.deepEqual(
      ways.filter((way) => !succeeded.has(way)),
      ["GET /api/secrets/{name}"],
    );
  });

  it("were shown to the administrator, unless no caller may see them", () => {
    const visible = [...watched.values()].filter(({ maySee }) =>
      maySee(admin, { ...rest("GET /"), knowsValueId: true }),
    );

    assert.deepEqual(seenByAdmin, new Set(visible.map(({ name }) => name)));
  });

  it("are in the log, the audit log, metrics, notifications and tables only where they belong", async () => {
    const sinks = new Map([...(await server.sinks()), ["worker log", workerLog]]);

    for (const text of sinks.values()) watchTokens(text);
    const found = [...sinks].flatMap(([sink, text]) =>
      foundIn(text).map(({ name }) => `${name} in ${sink}`),
    );
    const expected = [...watched.values()].flatMap(({ name, sinks: own }) =>
      own.map((sink) => `${name} in ${sink}`),
    );
    assert.deepEqual(found.toSorted(), expected.toSorted());
    assert.match(present(sinks.get("log")), /"path":"\/approvals\/:token"/);
    assert.match(present(sinks.get("audit log")), /approvalDecide/);
    assert.match(present(sinks.get("metrics")), /\/approvals\/:token/);
  });

  it("cause no error in the server's log", () => {
    assert.deepEqual(
      server.log.filter((line) => /"level":[56]0/.test(line)),
      [],
    );
  });
});

/** The administrator, and each kind of restricted caller. */
async function allCallers(doors: Doors): Promise<readonly [Caller, ...Caller[]]> {
  const { entrance } = doors.engine;
  const operations = await entrance.enterAs(LOCAL_ADMINISTRATOR, ELSEWHERE);
  await operations.taskPut({ name: "t" });
  // It is bound to the namespace only now that this exists.
  const there = await entrance.enterAs(LOCAL_ADMINISTRATOR, ELSEWHERE);
  await there.submit([{ task: "t", queue: "q", input: markerJson("otherNamespace") }]);
  const aCaller = async (
    name: string,
    rights: Rights,
    grant: Partial<KeyRequest>,
  ): Promise<Caller> => {
    const { key } = await operations.keyCreate({
      name: "k",
      roles: [ADMINISTRATOR_ROLE],
      ...grant,
    });
    return { name, ...rights, authorization: key };
  };
  const without = async (...missing: readonly Permission[]): Promise<Caller> => {
    const name = `without-${missing.join("-").replaceAll(":", "-")}`;
    const permissions = PERMISSIONS.filter((one) => !missing.includes(one));
    await operations.rolePut({ name, permissions });
    return aCaller(name, { permissions }, { roles: [name] });
  };
  const roles = BUILT_IN_ROLES.filter(({ name }) => name !== ADMINISTRATOR_ROLE);
  return [
    await aCaller("the administrator", { permissions: PERMISSIONS }, {}),
    await without("payloads:read"),
    await without("payloads:read", "workers:connect"),
    await aCaller(
      "a key of one task",
      { permissions: PERMISSIONS, isOfOneTask: true },
      { tasks: ["t"] },
    ),
    ...(await Promise.all(
      roles.map(({ name, permissions }) => aCaller(name, { permissions }, { roles: [name] })),
    )),
    await aCaller("a key of another namespace", { permissions: [] }, { namespaces: [ELSEWHERE] }),
    {
      name: "a token of a revoked key",
      permissions: [],
      authorization: await aRevokedToken(entrance),
    },
  ];
}

/** A token that was obtained with a token, and was in use when their key was revoked. */
async function aRevokedToken(entrance: Entrance): Promise<string> {
  const operations = await entrance.enterAs(LOCAL_ADMINISTRATOR);
  const { id, key } = await operations.keyCreate({ name: "k", roles: [ADMINISTRATOR_ROLE] });
  const exchange = async (authorization: string): Promise<string> => {
    const own = await entrance.enter({ namespace: undefined, from: { authorization } });
    return (await own.sessionOpen(undefined)).token;
  };
  const token = await exchange(await exchange(key));
  await exchange(token);
  await operations.keyRevoke(id);
  return token;
}
