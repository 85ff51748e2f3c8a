// The entry points that need neither Node nor an optional peer.
import { connectRun } from "@baton/sdk/browser";
import { createFetchClient } from "@baton/sdk/fetch";

const server = {
  url: "http://127.0.0.1",
  fetch: async () => Response.json({ values: { n: "7" } }),
};
console.log(
  await connectRun({ ...server, token: "token" }).state("n"),
  await createFetchClient(server).runs.state("run", "n"),
);
