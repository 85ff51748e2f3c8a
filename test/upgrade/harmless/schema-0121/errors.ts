import { decline, deploy, play, start } from "../functions.ts";
import { same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";

class CardError extends Error {
  override name = "CardError";
}

export const ERRORS: HarmlessPrograms = {
  "a search finds a run and the job of its call": {
    rows: ["A search lists the jobs"],
    outcome: ["job same", "run order"],
    async run(site) {
      await site.work({ tasks: [same(site)] });
      await play(site, (ctx) => ctx.call("call", "same", "parcel-lisbon"));
      const { items } = await site.client.search("parcel-lisbon", { searchMs: 3_000 });
      return items
        .filter(({ name }) => !name.startsWith("function:"))
        .map(({ kind, name }) => `${kind} ${name}`)
        .sort();
    },
  },
  "a function that throws an error of its own after a caught call has an error group": {
    rows: ["A function that fails by a `ctx.call`"],
    outcome: ["function:order", "pay"],
    async run(site) {
      await site.work({ tasks: [site.sdk.task({ name: "pay", run: decline(site) })] });
      await play(site, async (ctx) => {
        await ctx.call("pay", "pay", null).catch(() => undefined);
        throw new CardError("No other card.");
      });
      return (await site.client.errors()).groups.map(({ task }) => task).sort();
    },
  },
  "a parent reads the code with which its child has failed": {
    rows: ["The stack of a failed function"],
    outcome: "declined",
    async run(site) {
      const id = await start(site, (ctx, input) =>
        input === "child"
          ? ctx.step("pay", decline(site))
          : ctx
              .call("child", { workflow: "order" }, "child")
              .catch(({ code }: { code: string }) => code),
      );
      return (await site.client.runs.wait(id)).output;
    },
  },
  "steps fail with the names of their errors as codes": {
    rows: ["A subclass of `Error`"],
    outcome: ["Error", "CardError", "CardError"],
    async run(site) {
      const errors = [
        new Error("No."),
        new CardError("No."),
        Object.assign(new CardError("No."), { code: "expired" }),
      ];
      await deploy(site, (ctx) =>
        Promise.all(
          errors.map((thrown, at) =>
            ctx
              .step(`pay ${at}`, () => Promise.reject(thrown), { maxAttempts: 1 })
              .catch(({ code }: { code: string }) => code),
          ),
        ),
      );
      return (await site.client.runs.start("order", null)).result();
    },
  },
  "an operator retries a failed child, and then its parent": {
    rows: ["A superseded child run"],
    outcome: "succeeded: ship",
    async run(site) {
      const { runs, workflows } = site.client;
      await site.deploy({ tasks: [site.sdk.task({ name: "ship", run: decline(site) })] });
      await workflows.put({ name: "child", steps: { ship: { task: "ship" } } });
      await workflows.put({ name: "parent", steps: { child: { workflow: "child" } } });
      const { id, steps } = await runs.wait((await runs.start("parent", null)).id);
      const childId = steps[0]?.childId ?? "";
      await site.deploy({ tasks: [site.sdk.task({ name: "ship", run: site.effect("ship") })] });
      await runs.retry(childId);
      await runs.wait(childId);
      if ((await runs.get(id)).state === "failed") await runs.retry(id);
      return site.endOfRun(id);
    },
  },
};
