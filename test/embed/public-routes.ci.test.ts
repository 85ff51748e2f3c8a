import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { it } from "node:test";

import { durable, task } from "@baton/sdk";
import { connectRun } from "@baton/sdk/browser";
import { embedBaton } from "@baton/server";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aStage } from "../stage.ts";
import { listening, SITES } from "./sites.ts";

const echo = task({ name: "echo", run: (input: unknown) => input });
const parrot = durable({
  name: "parrot",
  run: async (_input: null, ctx) => {
    const word = await ctx.waitFor("word");
    await ctx.step("repeat", (step) => step.stream("words").write(word));
    await ctx.waitFor("end");
  },
});

it("serves pages, webhooks and approval links of an embedded server without a login", async (t) => {
  const stage = aStage(t);
  await using baton = await embedBaton({
    databaseUrl: databaseUrl(await aDatabaseConnection(stage)),
    tasks: [echo],
    workflows: [parrot],
    settings: { BATON_PUBLIC_URL: "http://localhost/baton", BATON_SECRETS_KEY: "5a".repeat(32) },
  });
  await baton.secrets.set("signing", "a key for this test", { tasks: [] });
  await baton.webhooks.put({ name: "push", scheme: "github", secrets: ["signing"], task: "echo" });
  const steps = {
    open: { approval: {} },
    staff: { approval: { approvers: { names: ["local administrator"] } } },
  };
  await baton.workflows.put({ name: "review", steps });
  assert.equal(await (await baton.enqueue(echo, "${secret.absent}")).result(), "${secret.absent}");

  for (const [name, site] of Object.entries(SITES)) {
    const origin = await listening(stage, await site(baton));
    const url = `${origin}/baton`;

    await t.test(`${name}: a page of another origin sends, and reads an open stream`, async () => {
      const { id } = await baton.runs.start(parrot, null);
      const { token } = await baton.tokens.create(id, { messages: ["word"], streams: ["words"] });
      const headers = { origin: "https://page.example", "sec-fetch-site": "cross-site" };
      for (const [method, status] of [
        ["OPTIONS", 204],
        ["POST", 401],
      ] as const) {
        const response = await fetch(`${url}/api/v1/live/messages`, { method, headers });
        assert.deepEqual(
          [response.status, response.headers.get("access-control-allow-origin")],
          [status, "*"],
        );
      }
      const run = connectRun({ url, token });
      const heard = Promise.withResolvers<unknown>();
      const leave = run.subscribe(
        "words",
        ({ chunks }) => chunks.length > 0 && heard.resolve(chunks),
      );

      await run.send({ name: "word", payload: name });

      assert.deepEqual(await heard.promise.finally(leave), [name]);
    });

    await t.test(`${name}: only a signed delivery starts a job`, async () => {
      const body = JSON.stringify({ name }, undefined, 1);
      const deliver = (key: string) => {
        const signature = `sha256=${createHmac("sha256", key).update(body).digest("hex")}`;
        const headers = { "x-hub-signature-256": signature, "x-github-delivery": name };
        return fetch(`${url}/webhooks/default/push`, { method: "POST", body, headers });
      };

      assert.equal((await deliver("wrong")).status, 401);
      const { jobId } = Object(await (await deliver("a key for this test")).json());
      assert.deepEqual(await baton.job(jobId).result(), { name });
    });

    await t.test(`${name}: a link approves, but not as the application`, async () => {
      const { id } = await baton.runs.start("review", null);
      const approve = async (step: string, start = "") => {
        const { pathname } = new URL(await baton.runs.approvalLink(id, step));
        const body = new URLSearchParams({ decision: "approve" });
        return (await fetch(origin + start + pathname, { method: "POST", body })).status;
      };

      assert.deepEqual(
        [await approve("open"), await approve("staff"), await approve("staff", "/admin")],
        [200, 403, 200],
      );
    });
  }
});
