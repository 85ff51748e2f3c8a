import type * as Sdk from "@baton/sdk";

import { decline } from "../functions.ts";
import { same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

async function outputOf(
  { client }: Site,
  definition: Omit<Sdk.WorkflowDefinition, "name">,
): Promise<unknown> {
  return (await client.runs.start({ definition: { name: "graph", ...definition } }, null)).result();
}

export const WORKFLOWS: HarmlessPrograms = {
  "a step in a group reads the error of the optional step that its group needs": {
    rows: ["A step in a block"],
    outcome: "declined",
    async run(site) {
      await site.work({ tasks: [same(site, { run: decline(site) })] });
      return outputOf(site, {
        steps: {
          pay: { task: "same", optional: true },
          report: { needs: "pay", steps: { read: { pass: "${pay.error.code}" } } },
        },
        output: "${read.output}",
      });
    },
  },
  "a retry repeats the only step of a child, and a redrive continues its run": {
    rows: ["Retry replaces child runs"],
    outcome: "succeeded: pack, ship",
    async run(site) {
      const { client } = site;
      const tried = new Set<string>();
      const run = (name: string) => {
        if (tried.has(name)) return site.effects.push(name);
        tried.add(name);
        return decline(site)();
      };
      await site.work({ tasks: [same(site, { run })] });
      await client.workflows.put({
        name: "child",
        steps: { pack: { task: "same", input: "pack" } },
      });
      const steps = {
        child: { workflow: "child" },
        ship: { needs: "child", task: "same", input: "ship" },
      };
      const { id } = await client.runs.start({ definition: { name: "parent", steps } }, null);
      await client.runs.wait(id);
      await client.runs.retry(id);
      await client.redrive(
        (await client.runs.wait(id)).steps.find(({ name }) => name === "ship")?.jobId ?? "",
      );
      return site.endOfRun(id);
    },
  },
  "an end step in a group gives the run its output, and stops an open wait": {
    rows: ["After an `end` step"],
    outcome: "sold out",
    run: (site) =>
      outputOf(site, {
        steps: {
          paid: { wait: { signal: "paid" } },
          check: { steps: { stop: { end: { state: "succeeded", output: "sold out" } } } },
          sell: { needs: "check", task: "idle" },
        },
      }),
  },
  "two runs with the same key of 300 characters share a limit": {
    rows: ["Limit keys are cut"],
    outcome: "run_limit_reached",
    async run({ client }) {
      const limit = { count: 1, key: "${input}", whenFull: "refuse" } as const;
      await client.workflows.put({ name: "crawl", limit, steps: { only: { task: "idle" } } });
      await client.runs.start("crawl", "k".repeat(300));
      return client.runs
        .start("crawl", "k".repeat(300))
        .catch(({ code }: { code: string }) => code);
    },
  },
  "a step reads the outputs of 200 child runs": {
    rows: ["A tree of runs"],
    isUnmixed: true,
    outcome: 199,
    async run(site) {
      await site.client.workflows.put({
        name: "page",
        steps: { only: { pass: { number: "${input}", text: "x".repeat(4_000) } } },
      });
      const each = Array.from({ length: 200 }, (_, number) => number);
      return outputOf(site, {
        steps: {
          pages: { each, workflow: "page", input: "${item}" },
          last: { pass: "${pages.output[199].number}" },
        },
      });
    },
  },
  "the builder takes a step on the outer flow in a plain group, and quotes around a reference in a text":
    {
      rows: ["The builder takes a step"],
      outcome: 'Dear "Ada"',
      async run({ sdk, client }) {
        const greeting = sdk.workflow({
          name: "greeting",
          steps(flow) {
            const name = flow.pass("name", "Ada");
            flow.group("extras", (inner) => {
              inner.pass("inside", 1);
              flow.pass("outside", 2);
            });
            return flow.pass("greet", sdk.text`Dear "${name.output}"`).output;
          },
        });
        return (await client.runs.start(greeting, null)).result();
      },
    },
};
