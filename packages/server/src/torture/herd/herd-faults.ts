/** Faults that hit a server while many of its workers each run a job. */
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { logFileOf } from "../../local-cluster/background-process.ts";
import { countText } from "../../base/count-text.ts";
import type { Failures } from "../failures.ts";
import { secondsText } from "../costs/fault-table.ts";
import { whileSlow, type Fault, type Kinds, type OwnCluster, type Victims } from "../faults.ts";
import { floodWithBulks } from "../hurting/bulk-flood.ts";
import { startHaproxy } from "./haproxy.ts";
import { Herd } from "./herd.ts";

export interface HerdFaultOptions {
  readonly client: Client;
  readonly failures: Failures;
  readonly victims: Victims;
  readonly cluster: OwnCluster;
  /** Of the load. */
  readonly journals: string;
}

interface HerdFault {
  /** Where the workers connect. */
  readonly address: string;
  readonly workerCount: number;
  /** The one that is hurt, and started again afterwards. */
  readonly server: string;
}

/** Half of them move. Their hellos need more statements than a pool can run at 50 ms each before the workers give up. */
const LARGE_HERD = 700;
const SMALL_HERD = 30;
const HERD_ROUND_TRIP_MS = 50;
/** A hello of ten statements takes as long as a lease. */
const STOP_ROUND_TRIP_MS = 700;
const MOVE_MS_MAX = 60_000;
const FREEZE_MS = 15_000;

/** Apart from those of the load, whose checker would miss these jobs in its list. */
export function herdJournalsIn(journals: string): string {
  return path.join(journals, "herd");
}

export function herdFaults(options: HerdFaultOptions): Kinds {
  const { victims, cluster } = options;
  const { haproxy, directory, origins } = cluster;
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
  const withHerd = async (
    { address, workerCount, server }: HerdFault,
    { onPrepared }: Fault,
    hurt: (herd: Herd) => Promise<string>,
  ): Promise<string> => {
    const journals = herdJournalsIn(options.journals);
    await using herd = new Herd({
      ...options,
      address,
      workerCount,
      journals,
      logFile: logFileOf(directory, "herd"),
    });
    await herd.occupy();
    onPrepared?.();
    const remark = await hurt(herd);
    await victims.restart([server]);
    await herd.finish();
    return remark;
  };
  const stopWhileSlow =
    (workerCount: number, roundTripMs: number) =>
    (fault: Fault): Promise<string> =>
      withHerd(
        { address: cluster.addresses.slice(1).join(","), workerCount, server: direct },
        fault,
        (herd) => whileSlow(victims.database?.proxies ?? [], roundTripMs, () => stop(herd, direct)),
      );
  const behindHaproxy =
    (program: string, hurt: typeof stop) =>
    async (fault: Fault): Promise<string> => {
      await using proxy = await startHaproxy(program, directory, origins);
      const plan = { address: proxy.origin, workerCount: SMALL_HERD, server: balanced };
      return await withHerd(plan, fault, (herd) => hurt(herd, balanced));
    };
  // The load's few workers may all be on other servers, so this one gets a herd that knows no other.
  const flood = (fault: Fault): Promise<string> => {
    const plan = { address: cluster.addresses[1] ?? "", workerCount: SMALL_HERD, server: direct };
    return withHerd(plan, fault, () => floodWithBulks(origins[1] ?? ""));
  };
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
    await herd.untilLeft(server, waitMsMax);
    const movedCount = Math.max(0, count - herd.countAt(server));
    return `${movedCount} of ${countText(count, "worker")} moved in ${secondsText(performance.now() - startMs)}`;
  };
  const [remark] = await Promise.all([measure(), cause()]);
  return remark;
}
