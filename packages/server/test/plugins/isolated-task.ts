import { Fatal, task } from "@baton/sdk";
import { z } from "zod";

export const doubleApart = task({
  name: "double-apart",
  isolate: import.meta.url,
  input: z.number(),
  run: (number, { inputText }) => {
    if (number < 0) throw new Fatal("below zero", { code: "negative" });
    return number + Number(inputText);
  },
});
