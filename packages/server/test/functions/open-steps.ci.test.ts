/** A function in the older form ends while one of its steps is open. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";

import { Fatal, task, workflow } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a throw beside an open call", () => {
  const baton = new TestedBaton();

  it("lets the call finish, and warns that strict would cancel it", async (t) => {
    const warnings = t.mock.method(process, "emitWarning", () => undefined);
    const texts = () => warnings.mock.calls.map(({ arguments: [text] }) => String(text));
    const isWarning = (text: string) => /step remind is open.*strict: true/.test(text);
    const remind = task({ name: "remind", run: () => until(() => texts().some(isWarning)) });
    const order = workflow({
      name: "order",
      run: (_: unknown, ctx) =>
        Promise.all([
          ctx.call("remind", remind, null),
          ctx.step("pay", () => Promise.reject(new Fatal("Declined."))),
        ]),
    });
    await baton.worker({ tasks: [remind], workflows: [order] });

    const { id } = await baton.client.runs.start(order, null);

    const { state, steps } = await baton.client.runs.wait(id);
    assert.equal(state, "failed");
    assert.equal(steps.find(({ name }) => name === "remind")?.state, "succeeded");
    assert.equal(texts().filter(isWarning).length, 1);
  });
});

describe("a cancel of an open step", () => {
  const baton = new TestedBaton();

  it("leaves an aborted charge unresolved, and says how to have it refunded", async () => {
    const begun = Promise.withResolvers<void>();
    const charge = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
      begun.resolve();
      await once(signal, "abort");
      signal.throwIfAborted();
    };
    const order = workflow({
      name: "order",
      run: (_: unknown, ctx) => ctx.step("charge", charge, { compensate: () => undefined }),
    });
    await baton.worker({ workflows: [order] });
    const { id } = await baton.client.runs.start(order, null);
    await begun.promise;

    await baton.client.runs.cancel(id);

    const { unresolved } = await baton.client.runs.wait(id);
    assert.match(unresolved[0]?.advice ?? "", /idempotent: true.*byKey/);
  });
});
