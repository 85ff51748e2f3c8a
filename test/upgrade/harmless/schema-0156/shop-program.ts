/** The new code for `baton workflows check`. Beside the running code, it has a higher limit and a second subscriber. */
import { durable, task } from "@baton/sdk";

export const mail = task({ name: "mail", on: "signup", limits: [{ count: 2 }], run: () => null });
export const text = task({ name: "text", on: "signup", run: () => null });
export const order = durable({ name: "order", run: (_input: unknown, ctx) => ctx.waitFor("go") });
