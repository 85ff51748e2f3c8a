/**
 * No namespace sees or changes anything of another, through any door. Every call is made twice: from another namespace, where
 * it must not show or change what is "theirs", and from their own, where it must. So no call can pass because it does nothing.
 */
import assert from "node:assert/strict";
import { before, beforeEach, it } from "node:test";

import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import type { Call } from "./calls/call.ts";
import { CASES } from "./calls/cases.ts";
import { openDoors, SECRET_KEYS, type Doors } from "./calls/doors.ts";
import {
  contentsOf,
  SECRET,
  twoNamespaces,
  type BusyTenant,
  type Tenant,
} from "./two-namespaces.ts";

/**
 * Declares the tests of one tier in the current suite. A call that may change something needs new namespaces, which take a second to
 * fill. So the CI tier has the plain reads and one change through each operation, and the slow tier has all other calls.
 */
export function tryCalls(tier: "ci" | "slow") {
  const cleanup = suiteCleanup();
  let doors: Doors;
  /** For the calls that only read. */
  let unchanged: Awaited<ReturnType<typeof twoNamespaces>>;
  before(async () => {
    const db = await aDatabase(cleanup);
    const engine = await anEngine(db, cleanup, { secretKeys: SECRET_KEYS });
    doors = await openDoors(cleanup, { db, engine });
    unchanged = await twoNamespaces(doors);
  });
  beforeEach(() => unchanged.theirs.heartbeat());
  // A token is another one each time.
  const seenBy = async (as: Tenant, theirs: BusyTenant, ask: Call["ask"]): Promise<string> =>
    (await ask(as, theirs, doors)).text.replace(/baton_\w+/, "");

  for (const [name, { shows = [], changes = [], same = [] }] of Object.entries(CASES)) {
    const isRead = /(Get|List|Count|Explain)$/.test(name);
    const inCi = new Set([...(isRead ? shows : []), changes[0]]);
    const isOwn = (call: Call): boolean => inCi.has(call) === (tier === "ci");
    for (const { through, ask, sign = () => SECRET } of shows.filter(isOwn)) {
      it(`is shown nothing by ${name} through ${through}`, async () => {
        const { mine, theirs } = isRead ? unchanged : await twoNamespaces(doors);

        const seen = await seenBy(mine, theirs, ask);
        const control = await seenBy(theirs, theirs, ask);

        assert.ok(!seen.includes(sign(theirs)), seen);
        assert.ok(control.includes(sign(theirs)), control);
      });
    }
    for (const { through, ask } of changes.filter(isOwn)) {
      it(`changes nothing by ${name} through ${through}`, async () => {
        const { mine, theirs } = await twoNamespaces(doors);
        const contents = await contentsOf(theirs);

        await seenBy(mine, theirs, ask);
        const afterMine = await contentsOf(theirs);
        await seenBy(theirs, theirs, ask);
        const afterTheirs = await contentsOf(theirs);

        assert.equal(afterMine, contents);
        assert.notEqual(afterTheirs, contents);
      });
    }
    for (const { through, ask } of same.filter(isOwn)) {
      it(`is told the same by ${name} through ${through}`, async () => {
        const { mine, theirs } = await twoNamespaces(doors);
        const told = (as: Tenant) => seenBy(as, theirs, ask);

        assert.equal(await told(mine), await told(theirs));
      });
    }
  }
  return { site: () => doors, seenBy };
}
