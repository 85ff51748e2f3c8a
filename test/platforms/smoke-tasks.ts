import { appendFileSync, existsSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { task } from "@baton/sdk";

/** Waits for the file `gate`, so that a kill cannot fall between its effect and its outcome. Every repetition is then Baton's fault. */
export const pay = task({
  name: "pay",
  async run({ key, gate, ledger }: { key: string; gate: string; ledger: string }) {
    writeFileSync(`${gate}.reached`, "");
    while (!existsSync(gate)) await sleep(50);
    appendFileSync(ledger, `${key}\n`);
    return process.pid;
  },
});
