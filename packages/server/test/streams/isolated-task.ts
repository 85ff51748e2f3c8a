import { task } from "@baton/sdk";

export const spell = task({
  name: "spell",
  isolate: import.meta.url,
  run: ({ text }: { text: string }, ctx) => {
    for (const delta of text) void ctx.stream("out").write({ type: "text", delta });
  },
});
