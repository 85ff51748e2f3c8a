/** `durable`, or for a baseline from before it the older form, which takes the same options. */
import * as sdk from "@baton/sdk";

const known: Partial<typeof sdk> = sdk;

export const durable: typeof sdk.durable = known.durable ?? sdk.workflow;
