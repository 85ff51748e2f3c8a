/** A website that shuts down as the manual says. Its argument names one of SITES. shutdown_site.py is the same in Python. */
import { existsSync } from "node:fs";
import { createServer } from "node:http";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { until } from "../until.ts";
import { SITES } from "./sites.ts";

function atGate(who: string): Promise<string> {
  console.log(`${who} waits`);
  return until("the gate", 120_000, () => (existsSync("gate") ? "done" : undefined));
}

const work = task({ name: "work", run: () => atGate("a job") });
const baton = await embedBaton({ databaseUrl: process.env["APP_DATABASE"], tasks: [work] });
const mounts = await SITES[process.argv[2] ?? ""]?.(baton);
const server = createServer((request, response) => {
  if (request.url !== "/late") return mounts?.(request, response);
  void atGate("a request").then(async () =>
    response.end(await (await baton.enqueue(work, null)).result()),
  );
});
process.once("SIGTERM", () => server.close(() => void baton.stop()));
server.listen(0, "127.0.0.1", () =>
  console.log(`http://127.0.0.1:${Object(server.address()).port}`),
);
