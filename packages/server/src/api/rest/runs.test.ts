import assert from "node:assert/strict";
import { it } from "node:test";

import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";
import { refuseBadJobs } from "../../base/errors.ts";
import type { RunRequest } from "../../workflows/runs/domain/run-request.ts";
import { RunStep } from "../../workflows/runs/domain/run-schemas.ts";
import { viewJson } from "../http/view-json.ts";

const RUN_ID = "01a20136-0000-7000-8000-000000000001";

/** An app that starts all runs that it can read. */
const anApp = () => {
  const taken: RunRequest[] = [];
  const app = anHttpApp({
    runStartMany: async (requests, unread = []) => {
      refuseBadJobs(unread, requests.length + unread.length, "run");
      taken.push(...requests);
      return requests.map(() => ({ runId: RUN_ID, isDuplicate: false }));
    },
  });
  return { app, taken };
};

it("starts many runs with their inputs as they were written", async () => {
  const { app, taken } = anApp();
  const body = '{"runs":[{"workflow":"a","input":12345678901234567890},{"workflow":"b"}]}';

  const answer = await send(app, "POST", "/api/v1/runs/bulk", body);

  const started = { runId: RUN_ID, isDuplicate: false };
  assert.deepEqual(answer.json(), { runs: [started, started] });
  assert.deepEqual(
    taken.map(({ input }) => input),
    ["12345678901234567890", "null"],
  );
});

it("reports each bad run of a bulk with its index", async () => {
  const runs = [{ workflow: 5 }, { workflow: "a" }, {}, 7, { workflow: "a", inputs: 1 }];

  const answer = await send(anApp().app, "POST", "/api/v1/runs/bulk", { runs });

  const { code, details } = answer.json<{
    readonly code: string;
    readonly details: { readonly items: readonly { index: number; message: string }[] };
  }>();
  assert.equal(code, "bulk_rejected");
  assert.deepEqual(
    details.items.map(({ index, message }) => [index, message.replace(/;.*/, "")]),
    [
      [0, "workflow must be a string, got 5"],
      [2, "A run needs either workflow, with or without version, or definition, got none of them."],
      [3, "the run must be an object, got 7"],
      [4, "unknown property inputs"],
    ],
  );
});

it("answers a single bad run with the problem that it has by itself", async () => {
  const answer = await send(anApp().app, "POST", "/api/v1/runs/bulk", { runs: [{ workflow: 5 }] });

  assert.equal(problemLine(answer), "400 invalid_argument: workflow must be a string, got 5");
});

it("omits the output of a step without a signal payload, and keeps a payload of null", () => {
  const step = {
    name: "a",
    kind: "wait",
    needs: [],
    isFinally: false,
    state: "succeeded",
  } as const;

  assert.doesNotMatch(viewJson(RunStep, step), /"output"/);
  assert.match(viewJson(RunStep, { ...step, output: null }), /"output":null/);
});
