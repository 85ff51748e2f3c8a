/** A function in the older form throws while one of its calls is open. */
import assert from "node:assert/strict";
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
