import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createHttpApp } from "../../src/api/http/http.ts";
import { SECRET_KEYS } from "../access/calls/doors.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const RESOURCES: Readonly<Record<string, (value: number) => object>> = {
  "schedules/a": (value) => ({ rule: { cron: `${value} 0 1 1 *` }, job: { task: "t" } }),
  "workflows/a": (value) => ({ steps: { a: { pass: value } } }),
  "calendars/a": (value) => ({ hours: [value] }),
  "limits/a": (count) => ({ count }),
  "secrets/a": (value) => ({ value: `a long enough secret ${value}`, tasks: ["a"] }),
  channels: (value) => ({
    channels: [{ name: `c${value}`, kind: "slack", url: "https://example.com/" }],
    rules: [],
  }),
};

describe("a conditional PUT", () => {
  const cleanup = suiteCleanup();
  let app: ReturnType<typeof createHttpApp>;
  before(async () => {
    const { entrance } = await anEngine(await aDatabase(cleanup), cleanup, {
      secretKeys: SECRET_KEYS,
    });
    app = createHttpApp({ entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
  });

  for (const [path, bodyOf] of Object.entries(RESOURCES)) {
    it(`lets one of several concurrent writers of ${path} win`, async () => {
      const url = `/api/v1/${path}`;
      const put = async (value: number, headers = {}) =>
        (await app.inject({ method: "PUT", url, headers, payload: bodyOf(value) })).statusCode;
      const race = async (values: number[], headers: object) =>
        (await Promise.all(values.map((value) => put(value, headers))))
          .map((status) => (status < 300 ? "ok" : status))
          .toSorted((a, b) => String(a).localeCompare(String(b)));
      const tag = async () => {
        const { headers } = await app.inject(url);
        return (
          headers.etag ?? `"${(await app.inject(url.slice(0, -2))).json().items[0].updatedAt}"`
        );
      };
      if (path !== "channels") {
        assert.equal(await put(1, { "if-match": "*" }), 412);
        assert.deepEqual(await race([1, 2, 3], { "if-none-match": "*" }), [412, 412, "ok"]);
      }

      assert.deepEqual(await race([4, 5, 6], { "if-match": await tag() }), [412, 412, "ok"]);

      assert.deepEqual(await race([7], { "if-match": `"old", W/${await tag()}` }), ["ok"]);
      assert.deepEqual(await race([8], {}), ["ok"]);
      assert.equal(await put(9, { "if-match": "no quotes" }), 400);
    });
  }

  it("is preceded by a check of the text, with lines", async () => {
    const check = async (text: string) =>
      (
        await app.inject({ method: "POST", url: "/api/v1/workflow-checks", payload: { text } })
      ).json();

    const good = await check(
      "name: a\nsteps:\n  one: { pass: 12345678901234567891 }\n  two: { needs: one, pass: 0x1F }",
    );
    const wrong = await check(
      "name: a\nsteps:\n  one: { pass: 1 }\n  two:\n    needs: three\n    pass: 1",
    );

    assert.match(good.definition, /12345678901234567891/);
    assert.deepEqual([good.steps[1].needs, good.problems, good.warnings[0].line], [["one"], [], 4]);
    assert.deepEqual([wrong.definition, wrong.problems[0].line], [null, 5]);
    assert.equal((await check("name: a\nsteps:\n  one: { pass: 01234 }")).problems[0].line, 3);
    assert.equal((await check("a: [\n")).problems[0].line, 2);
    assert.notDeepEqual((await check("")).problems, []);
  });
});
