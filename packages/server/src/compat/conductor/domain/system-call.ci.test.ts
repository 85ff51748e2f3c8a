/** The expected values are Conductor 3.32.1's. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";

import { builtInTasks } from "@baton/tasks";

import { toWireError } from "../../../../../sdk/src/worker/job-error.ts";
import { run as runTask } from "../../../../../tasks/test/exercise-task.ts";
import { localServer } from "../../../../../tasks/test/local-server.ts";
import { testContext } from "../../../../../tasks/test/task-context.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { memberOf } from "./references.ts";
import { systemCall, systemEnd, type CalledType, type TaskEnd } from "./system-call.ts";

const tasks = builtInTasks({ network: { allowPrivateAddresses: true } });

async function run(type: CalledType, input: object, limits = {}): Promise<TaskEnd> {
  const job = systemCall(type, input);
  if ("status" in job) return job;
  const task = tasks.find(({ name }) => name === job.task);
  assert.ok(task !== undefined);
  const [context, inputText] = [testContext(), JSON.stringify(job.input)];
  try {
    const result = await runTask(task, Object.assign({}, job.input, limits), {
      ...context,
      ctx: { ...context.ctx, inputText },
    });
    return systemEnd(type, { result });
  } catch (error) {
    return systemEnd(type, { error: toWireError(error, String(memberOf(error, ["code"]))) });
  }
}

describe("an INLINE task", () => {
  const data = { l: [1, 2, 3], m: { a: 1, b: { size: 7 } }, big: readJson("9007199254740993") };
  for (const [expression, expected] of [
    ["[$.l.size(), $.l.get(1), $.l.isEmpty(), $.l.contains(2)]", "[3,2,false,true]"],
    ["$.l.add(4); $.l.remove(0); $.l.subList(1, 3)", "[3,4]"],
    ["[$.get('m').size(), $.m.get('z'), $.m.getOrDefault('z', 5), $.m.b.size]", "[2,null,5,7]"],
    ["$.m.put('z', 1); $.m.remove('b'); [$.m, $.m.containsKey('a')]", '[{"a":1,"z":1},true]'],
    ["var keys = []; for (var key in $.m) keys.push(key); keys.concat($.m.size())", '["a","b",2]'],
    ["var r = []; for (var e of $.m.entrySet()) r.push(e.getKey()); r", '["a","b"]'],
    ["({ a: $.none, b: 0 / 0, c: new Map([['a', 1]]) })", '{"a":null,"b":"NaN","c":{"a":1}}'],
    ["let input = 2; var $ = 1; input + $", "3"],
    ["var nothing = 1;", "null"],
    ["$.big", "9007199254740993"],
  ] as const) {
    it(`computes ${expression}`, async () => {
      const { output } = await run("INLINE", { evaluatorType: "graaljs", expression, ...data });

      assert.equal(JSON.stringify(output), `{"result":${expected}}`);
    });
  }

  it("is retried when its script runs out of time, and not when the script only says so", async () => {
    const slow = await run("INLINE", { expression: "for (;;);" }, { timeoutMs: 1 });
    const thrown = await run("INLINE", { expression: "throw new Error('The name is too long.')" });

    assert.deepEqual([slow.status, thrown.status], ["FAILED", "FAILED_WITH_TERMINAL_ERROR"]);
  });

  it("is retried when a server of an older release reports that it ran out of time", () => {
    const error = { code: "script_failed", message: "The script took too long." };

    assert.equal(systemEnd("INLINE", { error }).status, "FAILED");
  });

  it("takes the body of a function too", async () => {
    assert.deepEqual((await run("INLINE", { expression: "return $.a", a: 1 })).output, {
      result: 1,
    });
  });
});

describe("a system task", () => {
  for (const [type, input, status, output] of [
    ["INLINE", { evaluatorType: "value-param", expression: "z" }, "COMPLETED", ["result"]],
    ["INLINE", { expression: "" }, "FAILED_WITH_TERMINAL_ERROR", ["error"]],
    ["INLINE", { expression: "$.l.get(9)", l: [] }, "FAILED_WITH_TERMINAL_ERROR", ["error"]],
    ["LAMBDA", { scriptExpression: "return 1 // one" }, "COMPLETED", ["result"]],
    ["LAMBDA", { scriptExpression: "x.y" }, "FAILED", ["error"]],
    ["LAMBDA", {}, "FAILED", []],
    ["JSON_JQ_TRANSFORM", { queryExpression: "empty" }, "COMPLETED", ["result", "resultList"]],
    ["JSON_JQ_TRANSFORM", { queryExpression: null }, "FAILED", []],
    ["HTTP", { method: "GET" }, "FAILED", []],
  ] as const) {
    it(`of type ${type} is ${status} for ${JSON.stringify(input)}`, async () => {
      const end = await run(type, input);

      assert.deepEqual(
        [end.status, Object.keys(JSON.parse(JSON.stringify(end.output)))],
        [status, output],
      );
    });
  }

  it("fails with the error that its jq filter raises", async () => {
    const end = await run("JSON_JQ_TRANSFORM", { queryExpression: 'error("x")' });

    assert.deepEqual(end, { status: "FAILED", output: { error: "x" }, reason: "x" });
  });
});

describe("an HTTP task", () => {
  const json = "application/json";
  for (const [request, expected] of [
    [{ method: "POST", body: '{"a":1}' }, [json, json, null, '{"a":1}']],
    [{ method: "GET", body: { a: 1 } }, [json, json, null, '{"a":1}']],
    [{ method: "PUT", body: "a=1", contentType: "text/xml" }, ["text/xml", json, null, "a=1"]],
    [{ method: "GET", accept: ["a/b", "c/d"] }, [json, "a/b, c/d", null, ""]],
    [{ method: "GET", headers: { X: [1, 2], Connection: "close" } }, [json, json, "[1, 2]", ""]],
  ] as const) {
    it(`sends ${JSON.stringify(request)}`, async () => {
      await using server = await localServer((received, response) => {
        const { "content-type": type, accept, x } = received.headers;
        void text(received).then((body) => response.end(JSON.stringify([type, accept, x, body])));
      });

      const { output } = await run("HTTP", { http_request: { uri: server.origin, ...request } });

      assert.deepEqual(memberOf(output, ["response", "body"]), expected);
    });
  }

  it("fails with the status and the body of an error", async () => {
    await using server = await localServer((_, response) => response.writeHead(404).end("gone"));

    const { status, output, reason } = await run("HTTP", { uri: server.origin, method: "GET" });

    assert.deepEqual([status, output], ["FAILED", { response: reason }]);
    assert.match(reason ?? "", /404 Not Found: gone/);
  });

  it("fails when the server is silent for its readTimeOut", async () => {
    await using server = await localServer(() => undefined);

    const end = await run("HTTP", { uri: server.origin, method: "GET", readTimeOut: "100" });

    assert.match(end.reason ?? "", /Timeout/);
  });
});
