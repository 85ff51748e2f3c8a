import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { aDatabase } from "../../../../test/database.ts";
import { aWorkerDoor } from "../../../../test/engine/a-worker-door.ts";
import { AppError } from "../../../base/errors.ts";
import { PolledAttempts } from "./polled-attempts.ts";

describe("clients that poll", () => {
  it("keep their jobs when a token expires, but not when their key is revoked", async (t) => {
    const db = await aDatabase(t);
    const { door, dispatch, stream } = await aWorkerDoor(db, t, { name: "one" });
    for (const reason of ["expired", "revoked"]) {
      const ended = AbortSignal.abort(new AppError("unauthenticated", "It ended.", { reason }));
      await stream({ name: reason, isPolling: true, outlivesServer: true }, ended).connection;
    }

    await door.dropUnauthorizedOnce();
    await new PolledAttempts({ db, workerEndpoint: door, onError: assert.ifError }).passOnce();

    const kept = Array.from(dispatch.workers.all(), ({ name }) => name);
    assert.deepEqual(kept, ["expired"]);
  });
});
