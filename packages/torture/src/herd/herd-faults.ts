/** Faults that hit a server while many of its workers each run a job. */
import { setTimeout as sleep } from "node:timers/promises";

import { countText } from "@baton/server/internal";

import { secondsText } from "../costs/fault-table.ts";
import { whileSlow, type Fault, type Kinds } from "../faults.ts";
import { floodWithBulks } from "../hurting/bulk-flood.ts";
import { startHaproxy, USUAL_CHECKS } from "./haproxy.ts";
import { SMALL_HERD, until, withHerd, type Herd, type HerdSite } from "./herd.ts";

/** Half of them move. Their hellos need more statements than a pool can run at 50 ms each before the workers give up. */
const LARGE_HERD = 700;
const HERD_ROUND_TRIP_MS = 50;
/** A hello of ten statements takes as long as a lease. */
const STOP_ROUND_TRIP_MS = 700;
const MOVE_MS_MAX = 60_000;
const FREEZE_MS = 15_000;

export function herdFaults(site: HerdSite): Kinds {
  const { victims, cluster } = site;
  const { haproxy, origins } = cluster;
  // Only the first server has a stop delay, as one behind a load balancer must.
  const [balanced = "", direct = ""] = victims.servers;
  const stop = (herd: Herd, server: string): Promise<string> =>
    moveOff(herd, server, () => victims.stop(server));
  const freeze = async (herd: Herd, server: string): Promise<string> => {
    await victims.signal(server, "SIGSTOP");
    const [remark] = await Promise.all([
      moveOff(herd, server, async () => undefined, FREEZE_MS),
      sleep(FREEZE_MS),
    ]);
    await victims.signal(server, "SIGCONT");
    return remark;
  };
  const stopWhileSlow = (workerCount: number, roundTripMs: number) => (fault: Fault) =>
    withHerd(site, { address: cluster.addresses.slice(1).join(","), workerCount }, fault, (herd) =>
      whileSlow(victims.database?.proxies ?? [], roundTripMs, () => stop(herd, direct)),
    );
  const behindHaproxy = (program: string, hurt: typeof stop) => async (fault: Fault) => {
    await using proxy = await startHaproxy(program, cluster, USUAL_CHECKS);
    return await withHerd(site, { address: proxy.origin }, fault, (herd) => hurt(herd, balanced));
  };
  // The load's few workers may all be on other servers, so this one gets a herd that knows no other.
  const flood = (fault: Fault) =>
    withHerd(site, { address: cluster.addresses[1] ?? "" }, fault, () =>
      floodWithBulks(origins[1] ?? ""),
    );
  const parts = ["servers", "network of the database"] as const;
  return [
    [
      `stop a server at ${STOP_ROUND_TRIP_MS} ms for each statement`,
      { parts, inflict: stopWhileSlow(SMALL_HERD, STOP_ROUND_TRIP_MS) },
    ],
    [
      `move a herd of workers at ${HERD_ROUND_TRIP_MS} ms for each statement`,
      { parts, inflict: stopWhileSlow(LARGE_HERD, HERD_ROUND_TRIP_MS) },
    ],
    ["flood a server with bulks", { parts: ["servers"], inflict: flood }],
    ...(haproxy === undefined
      ? []
      : ([
          [
            "stop a server behind HAProxy",
            { parts: ["servers"], inflict: behindHaproxy(haproxy, stop) },
          ],
          [
            "freeze a server behind HAProxy",
            { parts: ["servers"], inflict: behindHaproxy(haproxy, freeze) },
          ],
        ] satisfies Kinds)),
  ];
}

/** @param cause makes the workers of `server` leave it @returns how many moved, and how fast */
async function moveOff(
  herd: Herd,
  server: string,
  cause: () => Promise<void>,
  waitMsMax: number = MOVE_MS_MAX,
): Promise<string> {
  const count = herd.countAt(server);
  const startMs = performance.now();
  const measure = async (): Promise<string> => {
    await until(() => herd.countAt(server) === 0, waitMsMax);
    const movedCount = Math.max(0, count - herd.countAt(server));
    return `${movedCount} of ${countText(count, "worker")} moved in ${secondsText(performance.now() - startMs)}`;
  };
  const [remark] = await Promise.all([measure(), cause()]);
  return remark;
}
