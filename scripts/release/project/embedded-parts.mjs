// What an embedded server loads late, or finds by the paths of its modules.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";

import { embedBaton } from "@baton/server";

const baton = await embedBaton({ settings: { BATON_CHANNEL_ADDRESSES: "local" } });
const dashboard = baton.dashboard({ path: "/baton", authorize: () => true });
const site = createServer((request, response) =>
  dashboard(request, response, () => response.end(() => site.emit("notified"))),
);
await once(site.listen(0, "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${Object(site.address()).port}`;

for (const path of ["ui/", "api/v1/jobs", "api/v1/docs/static/swagger-ui.css", "docs/"])
  assert.equal((await fetch(`${origin}/baton/${path}`)).status, 200, path);

await baton.channels.apply({
  channels: [
    { name: "hook", kind: "webhook", url: origin, secret: `whsec_${btoa("s".repeat(32))}` },
  ],
  rules: [{ name: "all", events: ["run_succeeded"], channels: ["hook"], groupMs: 0 }],
});
const notified = once(site, "notified", { signal: AbortSignal.timeout(60_000) });
const definition = { name: "sum", steps: { sum: { script: "1 + 2" } }, output: "${sum.output}" };
assert.equal(await (await baton.runs.start({ definition })).result(), 3);
await notified;

site.close().closeAllConnections();
await baton.stop();
