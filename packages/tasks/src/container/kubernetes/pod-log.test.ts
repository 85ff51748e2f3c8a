import assert from "node:assert/strict";
import { IncomingMessage } from "node:http";
import { Socket } from "node:net";
import { describe, it } from "node:test";

import { testContext } from "../../../test/task-context.ts";
import { ContainerOutput } from "../container-output.ts";
import { PodLog } from "./pod-log.ts";

/** As containerd writes them: each of the two streams is in order, but not both together. */
const LINES = [700, 900, 800, 800, 1_100, 950, 1_200, 1_000, 1_300, 1_250].map((ms, index) => ({
  ms,
  text: `${index}`,
}));

/** @param files what the kubelet's file holds at each request */
async function logOf(...files: readonly (typeof LINES)[]): Promise<readonly string[]> {
  const { ctx, log } = testContext();
  const left = [...files];
  const openLog = async (_pod: string, query: URLSearchParams) => {
    const sinceMs = new Date(query.get("sinceTime") ?? 0).setMilliseconds(0);
    const response = new IncomingMessage(new Socket());
    for (const { ms, text } of left.shift() ?? []) {
      if (ms >= sinceMs)
        response.push(`${new Date(ms).toISOString().replace("Z", "000000Z")} ${text}\n`);
    }
    response.push(null);
    return response;
  };
  const podLog = new PodLog(
    { ask: (_what, send) => send(), openLog },
    new ContainerOutput(ctx, { keepsStdout: false }),
  );
  while (left.length > 0) await podLog.drain("pod");
  return log;
}

describe("the log of a pod", () => {
  const all = LINES.map(({ text }) => text);

  it("has each line once, wherever its stream ends", async () => {
    for (let first = 0; first <= LINES.length; first += 1) {
      for (let second = 0; second <= LINES.length; second += 1) {
        assert.deepEqual(await logOf(LINES.slice(0, first), LINES.slice(0, second), LINES), all);
      }
    }
  });

  it("goes on after a rotation", async () => {
    assert.deepEqual(await logOf(LINES.slice(0, 4), LINES.slice(4)), all);
  });
});
