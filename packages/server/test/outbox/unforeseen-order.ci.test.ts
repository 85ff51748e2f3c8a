import assert from "node:assert/strict";
import { it } from "node:test";

import { BatonError, createOutbox } from "@baton/sdk";
import {
  ClientValues,
  entryClaim,
  entryDelete,
  Line,
  loadOutboxDelivery,
  type Route,
} from "@baton/sdk/internal";

import { aPool } from "../a-pool.ts";
import { anEmptyDatabaseConnection } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { logger } from "./an-outbox.ts";

it("keeps the order of jobs that only a refusal shows to be ordered, as with an older server", async (t) => {
  const cleanup = testCleanup(t);
  const pool = aPool(cleanup, await anEmptyDatabaseConnection(cleanup));
  await createOutbox(pool).install();
  const numbers = Array.from({ length: 250 }, (_, number) => number);
  await pool.query(
    "select baton_outbox.enqueue('job', 'task' || n % 2, n) from unnest($1::integer[]) as n",
    [numbers],
  );
  const accepted: number[] = [];
  const refusedOnce = new Set([7, 120]);
  const unused = () => assert.fail();
  const route: Route = {
    pool,
    logger,
    values: new ClientValues({ limits: unused, childInput: unused, store: unused }, undefined),
    line: new Line({
      pool,
      namespace: "default",
      keysOf: async (entries) => ({
        entries: entries.map(() => ({ holds: [], awaits: [], isOrdered: false })),
        version: "",
      }),
    }),
    claim: () => entryClaim(pool, "default", 30_000),
    send: async (request, { input }) => {
      if (!("task" in request && request.isInOrder === true))
        throw new BatonError("order_required", "early");
      if (refusedOnce.delete(Number(input))) throw new BatonError("resource_exhausted", "full");
      accepted.push(Number(input));
    },
    recover: unused,
    finish: (ids) => entryDelete(pool, ids),
  };
  const deliverDue = await loadOutboxDelivery();

  await until(() => deliverDue(route).then(() => accepted.length >= numbers.length));

  assert.deepEqual(accepted, numbers);
});
