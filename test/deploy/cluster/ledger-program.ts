/**
 * Records what pods do, in the file of its argument. It knows nothing of Baton.
 *
 * `/note/a` records `a`. `/hold/a` records `begin:a`, and responds when `open:a` is recorded. It then records `end:a`, or
 * `cut:a` if the caller has died before.
 */
import { appendFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";

const [file = "", host] = process.argv.slice(2);
const lines = new Set<string>();
const held = new Map<ServerResponse, string>();

function record(line: string): void {
  appendFileSync(file, `${line}\n`);
  lines.add(line);
  for (const [response, name] of held) {
    if (!lines.has(`open:${name}`)) continue;
    held.delete(response);
    record(`end:${name}`);
    response.end();
  }
}

createServer({ keepAliveTimeout: 0 }, (request, response) => {
  const [, verb, name = ""] = (request.url ?? "").split("/").map(decodeURIComponent);
  if (verb === "note") {
    record(name);
    response.end();
    return;
  }
  held.set(response, name);
  response.on("close", () => held.delete(response) && record(`cut:${name}`));
  record(`begin:${name}`);
}).listen(80, host);
