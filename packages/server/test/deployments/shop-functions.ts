/** A file with functions only, for `baton workflows check`. */
import { durable } from "@baton/sdk";

export const order = durable({ name: "order", run: () => Promise.resolve(null) });
