import { createHttpApp } from "../../../packages/server/src/api/http/http.ts";
import { COMPATIBILITY_APIS } from "../../../packages/server/src/compat/apis.ts";
import { anEngine } from "../../../packages/server/test/an-engine.ts";
import { aDatabase } from "../../../packages/server/test/database.ts";

/** A server until the end of the suite. @returns what users of Conductor's SDKs set as the URL of their server */
export async function aConductorServer(cleanup: {
  readonly after: (stop: () => Promise<void>) => void;
}): Promise<string> {
  const { entrance } = await anEngine(await aDatabase(cleanup), cleanup);
  const app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
  cleanup.after(() => app.close());
  return `${await app.listen({ host: "127.0.0.1", port: 0 })}/api`;
}
