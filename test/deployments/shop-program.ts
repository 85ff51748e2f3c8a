/** A worker of shop.ts. It drains when its input ends. */
import { text } from "node:stream/consumers";

import { createWorker } from "@baton/sdk";

import { shop } from "./shop.ts";

const say = (line: string) => void process.stdout.write(`${line}\n`);
const worker = createWorker(
  shop(JSON.parse(process.argv[2] ?? ""), (effect) => say(JSON.stringify(effect))),
);
await worker.start();
say("ready");
await text(process.stdin);
await worker.drain();
