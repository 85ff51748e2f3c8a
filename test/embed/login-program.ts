/** For each line of its input, commits a job in that database, and prints the result. `login_program.py` does the same. */
import { readFile } from "node:fs/promises";
import { createInterface } from "node:readline";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";
import pg from "pg";

const { APP_DATABASE: databaseUrl, APP_PASSWORD_FILE: file, APP_NAME: name } = process.env;
const who = task({ name: "who", run: () => name ?? "done" });
const databasePassword = file ? () => readFile(file, "utf8") : undefined;
await using baton = await embedBaton({ databaseUrl, databasePassword, tasks: [who] });
console.log(baton.address);

for await (const url of createInterface(process.stdin)) {
  const job = url === "" ? baton.enqueue(who, null) : commit(url);
  console.log(await job.then((one) => one.result()).catch(String));
}

async function commit(url: string) {
  const tx = new pg.Client(url);
  await tx.connect();
  try {
    await tx.query("begin");
    return await baton.enqueue(who, null, { tx });
  } finally {
    await tx.query("commit");
    await tx.end();
  }
}
