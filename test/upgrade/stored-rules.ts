/** Stored workflows whose results depend on the release that stored them. Each must keep the results of that release. */
import assert from "node:assert/strict";

import type { WorkflowDefinition } from "@baton/sdk";

import { WAIT } from "./release.ts";
import { outcomeOf, type Site, type Work } from "./upgrade.ts";

const echo = (value: unknown) => ({ task: "step", input: { of: "rules", value } });
const SCHEMA = {
  type: "object",
  required: ["id"],
  properties: { id: { type: "string" }, rush: { default: false } },
};
/** Each waits for the signal `go`, and then gives its result. */
const CASES: Readonly<Record<string, Omit<WorkflowDefinition, "name">>> = {
  "an absent field": {
    steps: {
      go: { wait: { signal: "go" } },
      job: { needs: "go", ...echo({ coupon: "${input.coupon}" }) },
      items: { needs: "go", each: [{}], steps: { one: { pass: { size: "${item.size}" } } } },
    },
    output: { job: "${job.output.value}", items: "${items.output}", none: "${input.none}" },
  },
  "the defaults of a schema": {
    inputSchema: SCHEMA,
    steps: { go: { wait: { signal: "go" } } },
    output: "${input}",
  },
  "the schema of a child": {
    steps: {
      go: { wait: { signal: "go" } },
      child: { needs: "go", workflow: "checked", input: { id: 1 }, optional: true },
    },
    output: ["${child.state}", "${child.output}"],
  },
  "a reference into a group": {
    steps: {
      go: { wait: { signal: "go" } },
      group: {
        needs: "go",
        steps: { first: { pass: 1 }, last: { needs: "first", ...echo("slow") } },
      },
      after: { set: { seen: "${first.output}" } },
      group2: { needs: "group", steps: { read: { pass: "${variables.seen}" } } },
    },
    variables: { seen: 0 },
    output: "${read.output}",
  },
};

export async function leaveStoredRules({ client, left }: Site): Promise<readonly Work[]> {
  const { workflows, runs } = client;
  await left("checked", async () => {
    await workflows.put({
      name: "checked",
      inputSchema: SCHEMA,
      steps: { in: { pass: "${input}" } },
    });
  });
  const leave = async ([title, rest]: [string, (typeof CASES)[string]]): Promise<Work> => {
    const definition = { name: title.replaceAll(" ", "-"), ...rest };
    const input = { id: "a" };
    const startInline = () => runs.start({ definition }, input, { idempotencyKey: title });
    const begun = await left(title, async () => {
      await workflows.put(definition);
      return [(await runs.start(definition.name, input)).id, (await startInline()).id];
    });
    return {
      name: `the rule for ${title}`,
      read: () => Promise.all(begun.map(async (id) => outcomeOf(await runs.get(id), []))),
      finish: async () => {
        // As a worker does when it connects.
        await workflows.put(definition);
        const all = [...begun, (await runs.start(definition.name, input)).id];
        assert.equal((await startInline()).id, begun[1], "its idempotency key holds");
        for (const id of all) await runs.signal(id, { name: "go" });
        const ends = await Promise.all(all.map((id) => runs.wait(id, WAIT)));
        for (const { state } of ends) assert.equal(state, "succeeded");
        return ends.map(({ output }) => output);
      },
    };
  };
  return Promise.all(Object.entries(CASES).map(leave));
}

/** A definition that equals a stored one, saved under another name after the upgrade. */
export async function leaveNewRules({ client: { workflows, runs }, left }: Site): Promise<Work> {
  const rest = { steps: { one: { pass: { coupon: "${input.coupon}" } } }, output: "${one.output}" };
  await left("old rules", () => workflows.put({ name: "old-rules", ...rest }));
  const resultOf = async (name: string) => (await runs.start(name, {})).result(WAIT);
  return {
    name: "old and new rules apart",
    read: () => resultOf("old-rules"),
    finish: async () => {
      await workflows.put({ name: "new-rules", ...rest });
      assert.deepEqual(await resultOf("new-rules"), {});
      assert.deepEqual(await resultOf("old-rules"), { coupon: null });
    },
  };
}
