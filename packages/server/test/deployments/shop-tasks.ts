/** A file with tasks only, for `baton workflows check`. */
import { task } from "@baton/sdk";

export const ship = task({ name: "ship", on: "placed", maxAttempts: 2, run: () => null });
