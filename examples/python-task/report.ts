/** A durable function that calls the Python task of analysis.py by its name. */
import { durable } from "@baton/sdk";
import { z } from "zod";

const Summary = z.object({ median: z.number(), outliers: z.array(z.number()) });

export const report = durable({
  name: "report",
  input: z.object({ amounts: z.array(z.number()).min(1) }),
  async run({ amounts }, ctx) {
    const { median, outliers } = Summary.parse(
      await ctx.call("analysis", "summarize", { amounts }),
    );
    return `The median is ${median}. To review: ${outliers.join(", ") || "nothing"}.`;
  },
});
