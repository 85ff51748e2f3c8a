import type * as Server from "@baton/server";

import type { Site } from "./site.ts";

/** Calls `embedBaton` of the SDK's tree, and stops it when the program ends. */
export async function embed(site: Site, options: Parameters<typeof Server.embedBaton>[0]) {
  const { embedBaton } = await site.import<typeof Server>("@baton/server");
  const baton = await embedBaton({ logger: site.connection.logger, leaseMs: 120_000, ...options });
  site.stage.after(() => baton.stop());
  return baton;
}
