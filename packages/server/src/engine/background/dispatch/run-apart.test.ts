import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { quarantineList } from "../store/quarantine.ts";
import { runApart } from "./run-apart.ts";

const succeed = async () => undefined;
const fail = () => Promise.reject(new Error("damaged"));

describe("runApart", () => {
  it("forgets a failure only when the step succeeds in a later pass", async (t) => {
    const db = await aDatabase(t);
    const aside = async () => (await quarantineList(db)).map(({ item }) => item);
    const otherServer = () => assert.rejects(runApart(db, "prune", { keys: fail }), /damaged/);

    await runApart(db, "prune", { keys: succeed, otherServer });
    assert.deepEqual(await aside(), ["keys"]);

    await runApart(db, "prune", { keys: succeed });
    assert.deepEqual(await aside(), []);
  });
});
