import { task } from "@baton/sdk";

export const shout = task({ name: "shout", run: (text) => String(text).toUpperCase() });
