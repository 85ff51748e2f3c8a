/** What the torture and the process of a herd tell each other. */
import { z } from "zod";

/** Also the name of its queue. */
export const HERD_TASK = "torture-herd";

/** The argument of the process. */
export const HerdPlan = z.object({
  address: z.string(),
  workerCount: z.int(),
  journals: z.string(),
});
export type HerdPlan = z.infer<typeof HerdPlan>;

/** The process sends it regularly. */
export const HerdState = z.object({
  /** By the name of a server, the number of workers that it was the last to welcome. */
  byServer: z.record(z.string(), z.int()),
  /** Handlers that have not ended. */
  runningCount: z.int(),
});
export type HerdState = z.infer<typeof HerdState>;

/** `finish`: all handlers return, and later ones at once. `block`: the event loop stands still for {@link BLOCK_MS}. `exit`: the workers drain. */
export type HerdCommand = "finish" | "block" | "exit";

/** More than twice a lease. */
export const BLOCK_MS = 15_000;
