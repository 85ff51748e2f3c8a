import { task } from "@baton/sdk/v2";

export const shout = task({ name: "shout", run: (text) => String(text).toUpperCase() });
