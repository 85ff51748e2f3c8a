/** The module of a worker whose runs hang at their `point`, where the test kills it. Each event is a line in the file `EVENTS`. */
import { appendFileSync } from "node:fs";

import { durable, Fatal } from "@baton/sdk";

import { interpret, stepOfKey, type Statement } from "./generated-functions.ts";

export { child, mixer } from "./generated-functions.ts";

const { EVENTS = "", HANGS } = process.env;

/** Its failure ends in a promise that it awaits late, or never. */
export const careless = durable({
  name: "careless",
  async run(isAwaited: boolean, ctx) {
    const charging = (async () =>
      ctx.step("charge", () => Promise.reject(new Fatal("declined"))))();
    await ctx.sleep("meanwhile", 200);
    if (isAwaited) await charging.catch(() => undefined);
    return "paid";
  },
});

export const generated = durable({
  name: "generated",
  run({ program, point }: { program: Statement[]; point: number }, ctx) {
    const note = (event: string) => appendFileSync(EVENTS, `${ctx.run.id} ${event}\n`);
    let count = 0;
    const pass = () => {
      count += 1;
      if (HANGS === undefined || count < point) return undefined;
      note("hangs");
      return new Promise<never>(() => undefined);
    };
    const effect = (key: string) => {
      note(`effect ${stepOfKey(key)}`);
      return pass();
    };
    return interpret(ctx, { effect, resumed: pass }, program);
  },
});
