/** Ordinary events that must not cost busy workers their jobs, and one that must. Each name contains "busy workers", for `--only`. */
import { setTimeout as sleep } from "node:timers/promises";

import { createWorker, task } from "@baton/sdk";
import { countText } from "@baton/server/internal";

import { stall, type Fault, type Kinds } from "../faults.ts";
import { SLOW_CHECKS, startHaproxy } from "./haproxy.ts";
import { BLOCK_MS, HERD_TASK } from "./herd-messages.ts";
import { Herd, until, withHerd, type HerdSite } from "./herd.ts";

/** Longer than a lease, and than HAProxy's slow checks need to drop a server. */
const DOWN_MS = 11_000;
/** Servers take each stall for an outage. The good periods in between are shorter, and five add up to a lease and its grace. */
const STALLS = { stallMs: 8_000, goodMs: 7_000, countMax: 8 };
/** A draining server sends its workers away several times in this period. */
const DRAIN_MS = 15_000;
const SHORT_TIMEOUT = "1s";
/** An attempt under the short timeout is aborted by then. */
const DEPLOYED_MS = 4_000;

export function busyFaults(site: HerdSite, onViolation: (text: string) => void): Kinds {
  const { haproxy } = site.cluster;
  // Trouble with the database would change the times on which these faults rely.
  const parts = ["servers", "database", "network of the database"] as const;
  const inflicts = {
    "kill all servers of busy workers behind HAProxy":
      haproxy === undefined ? undefined : (fault: Fault) => crash(site, fault, haproxy),
    "kill busy workers and stall the database again and again": (fault: Fault) =>
      killDuringStalls(site, fault, onViolation),
    "drain the only server of busy workers": (fault: Fault) => drain(site, fault),
    "deploy a shorter timeout beside busy workers": (fault: Fault) => deploy(site, fault),
    "block the event loop of busy workers": (fault: Fault) =>
      withHerd(site, anywhere(site), fault, async (herd) => {
        herd.send("block");
        await sleep(BLOCK_MS);
      }),
  };
  return Object.entries(inflicts).flatMap(([kind, inflict]): Kinds =>
    inflict ? [[kind, { parts, inflict }]] : [],
  );
}

function anywhere({ cluster }: HerdSite): { readonly address: string } {
  return { address: cluster.addresses.join(",") };
}

async function crash(site: HerdSite, fault: Fault, haproxy: string): Promise<void> {
  const { victims, cluster } = site;
  await using proxy = await startHaproxy(haproxy, cluster, SLOW_CHECKS);
  await withHerd(site, { address: proxy.origin }, fault, async () => {
    await Promise.all(victims.servers.map((name) => victims.signal(name, "SIGKILL")));
    await sleep(DOWN_MS);
  });
}

async function killDuringStalls(
  site: HerdSite,
  { onPrepared }: Fault,
  onViolation: (text: string) => void,
): Promise<string> {
  // Lost workers are reclaimed one after another, which on a busy machine would take many good periods for a whole herd.
  const options = { ...anywhere(site), workerCount: 1 };
  await using doomed = new Herd(site, options);
  await doomed.occupy();
  await using heirs = new Herd(site, options);
  await heirs.connect();
  onPrepared?.();
  doomed.kill();
  let count = 0;
  for (; count < STALLS.countMax && !heirs.isBusy; count += 1) {
    await stall(site.victims.database?.proxies ?? [], STALLS.stallMs);
    await until(() => heirs.isBusy, STALLS.goodMs);
  }
  const stalls = countText(count, "stall");
  if (!heirs.isBusy)
    onViolation(
      `the jobs of a killed worker restart: some had not after ${stalls} of the database`,
    );
  await heirs.finish();
  return stalls;
}

/** Acts like an operator, who stops a server as soon as it shows as drained. */
async function drain(site: HerdSite, fault: Fault): Promise<string | void> {
  const { client, victims, cluster, failures } = site;
  const [, server = ""] = victims.servers;
  const insist = (call: () => Promise<unknown>): Promise<boolean> =>
    until(async () => (await failures.tolerate(call())) !== undefined);
  const isDrained = async (): Promise<boolean> =>
    ((await failures.tolerate(client.servers())) ?? []).some(
      (one) => one.name === server && one.isDrained,
    );
  const remark = await withHerd(site, { address: cluster.addresses[1] ?? "" }, fault, async () => {
    if (!(await insist(() => client.drainServer(server))))
      throw new Error(`Cannot drain ${server}.`);
    if (!(await until(isDrained, DRAIN_MS))) return "not drained, so not stopped";
    await victims.stop(server);
    await sleep(DOWN_MS);
    return "drained and stopped";
  });
  await insist(() => client.undrainServer(server));
  return remark;
}

/** The server is stopped too, because a server that takes over an attempt must find its timeout in the database. */
function deploy(site: HerdSite, fault: Fault): Promise<string | void> {
  const { victims } = site;
  const shortened = task({
    name: HERD_TASK,
    queue: HERD_TASK,
    attemptTimeout: SHORT_TIMEOUT,
    run: () => undefined,
  });
  return withHerd(site, anywhere(site), fault, async () => {
    // The worker keeps no journal, so it serves a queue without jobs. With a grace period, the next herd would get its timeout.
    const worker = createWorker({
      ...anywhere(site),
      tasks: [shortened],
      queues: [`${HERD_TASK}-deployed`],
      restartGrace: "0s",
      logger: { debug() {}, info() {}, warn() {}, error() {} },
    });
    try {
      await worker.start();
      await sleep(DEPLOYED_MS);
      await victims.stop(victims.servers[1] ?? "");
      await sleep(DEPLOYED_MS);
    } finally {
      await worker.drain();
    }
  });
}
