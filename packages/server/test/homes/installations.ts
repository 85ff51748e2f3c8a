/** Two installations in this process: "east" is the first. */
import { createClient } from "@baton/sdk";

import { aServer } from "../cli.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { logger } from "../outbox/an-outbox.ts";

type Cleanup = Parameters<typeof aServer>[0];

export async function twoInstallations(
  cleanup: Cleanup,
  settingsOf: (name: string) => Readonly<Record<string, string>> = () => ({}),
) {
  const url = databaseUrl(await aDatabaseConnection(cleanup));
  const joining = (name: string) => ({
    BATON_INSTALLATION: name,
    BATON_HOMES_DATABASE_URL: url,
    ...settingsOf(name),
  });
  const east = {
    ...(await aServer(cleanup, { DATABASE_URL: url, ...joining("east") })),
    databaseUrl: url,
  };
  const west = await aServer(cleanup, joining("west"));
  const clientOf = (options: Parameters<typeof createClient>[0]) => {
    const client = createClient({ logger, ...options });
    cleanup.after(() => client.close());
    return client;
  };
  return { east, west, clientOf };
}
