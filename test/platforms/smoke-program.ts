/** An application that embeds Baton, and stops when its parent disconnects. */
import { once } from "node:events";

import { embedBaton } from "@baton/server";

import { pay } from "./smoke-tasks.ts";

const disconnected = once(process, "disconnect");
const baton = await embedBaton({ tasks: [pay], databaseUrl: process.argv[2] });
const dashboard = baton.fetchDashboard({ path: "/baton", authorize: () => true });
const response = await dashboard(new Request("http://localhost/baton/api/v1/jobs"));
const body = await response.text();
if (!response.ok) throw new Error(body);
console.log(JSON.stringify({ msg: "ready", address: baton.address }));
await disconnected;
await baton.stop();
