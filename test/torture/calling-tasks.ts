/** An isolated task that submits a child when its gate file exists. */
import { access, appendFile } from "node:fs/promises";

import { task } from "@baton/sdk";

import { until } from "../until.ts";

export const isolatedParent = task({
  name: "isolated-parent",
  isolate: import.meta.url,
  maxAttempts: 1,
  run: async ({ gate }: { gate: string }, ctx) => {
    await appendFile(`${gate}.started`, "");
    await until("the gate", 120_000, () =>
      access(gate).then(
        () => true,
        () => undefined,
      ),
    );
    await ctx.enqueue("child", { of: "isolated" });
  },
});
