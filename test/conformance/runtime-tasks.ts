import { task } from "@baton/sdk";

export const isolated = task({
  name: "isolated",
  isolate: import.meta.url,
  maxAttempts: 1,
  run: (text: string) => ({
    text,
    parent: process.ppid,
    isHot: process.execArgv.includes("--hot"),
  }),
});
