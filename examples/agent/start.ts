/** `npm run agent`: a chat page, a worker and a Baton on throw-away data. See docs/agents.md. */
import { once } from "node:events";

import { startBaton } from "@baton/server/testing";

import { chat } from "./chat.ts";
import { startScriptedModel } from "./scripted-model.ts";
import { shopScript } from "./shop-script.ts";
import { startWeb } from "./web.ts";

const stopped = Promise.race(["SIGINT", "SIGTERM", "disconnect"].map((one) => once(process, one)));
{
  using scripted = await startScriptedModel(shopScript);
  process.env["MODEL_URL"] ||= scripted.url;
  await using baton = await startBaton({ workflows: [chat] });
  using web = await startWeb(baton.client, baton.url, Number(process.env["PORT"] ?? 0));
  console.log(`Chat:      ${web.url}\nDashboard: ${baton.url}/ui/`);
  console.log("Ctrl-C stops it and deletes its data.");
  await stopped;
}
// The listener for "disconnect" would keep the process alive.
process.exit();
