/** The module of a worker whose step keeps its permit until the test kills it. */
import { durable } from "@baton/sdk";

const limit = { name: "scarce", count: 1 };

export const hoarding = durable({
  name: "hoarding",
  run: (_input, ctx) => ctx.step("hold", () => new Promise<null>(() => undefined), { limit }),
});
