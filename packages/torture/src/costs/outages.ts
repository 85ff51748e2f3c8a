/** What the torture has done to each process, and when. Only these outages can justify that a job runs again. */

export interface Outage {
  /** `cut off`: the process lived, but the network in between had failed. */
  readonly kind: "killed" | "stopped" | "halted" | "cut off";
  /** Unix time. */
  readonly fromMs: number;
  /** Infinity while it lasts. */
  readonly toMs: number;
}

export interface WorkerOutage extends Outage {
  /** Absent: all workers, because no server could be reached. */
  readonly pid?: number;
}

export interface ServerOutage extends Outage {
  /** The index of the server that had the outage. */
  readonly server: number;
}

export class OutageLog {
  readonly #serverCount: number;
  readonly #ofWorkers: WorkerOutage[] = [];
  readonly #ofServers: ServerOutage[] = [];

  constructor(serverCount: number) {
    this.#serverCount = serverCount;
  }

  /** @returns notes its end */
  begin(
    kind: Outage["kind"],
    victim: { readonly pid: number } | { readonly server: number },
  ): () => void {
    const outage = { kind, fromMs: Date.now(), toMs: Infinity };
    if ("pid" in victim) this.#ofWorkers.push(Object.assign(outage, victim));
    else this.#ofServers.push(Object.assign(outage, victim));
    return () => {
      outage.toMs = Math.min(outage.toMs, Date.now());
    };
  }

  /** The outages of single workers, and the periods in which no server was available to any worker. */
  ofWorkers(): readonly WorkerOutage[] {
    return [...this.#ofWorkers, ...withoutAnyServer(this.#ofServers, this.#serverCount)];
  }
}

/** The times in which every server had an outage. A server that has only lost its database has none: its workers can still reach it. */
export function withoutAnyServer(
  outages: readonly ServerOutage[],
  serverCount: number,
): readonly Outage[] {
  // Such a time begins with the outage of the last server, and lasts until the first one is back.
  return outages.flatMap(({ fromMs }): Outage[] => {
    const lasting = outages.filter((other) => other.fromMs <= fromMs && fromMs < other.toMs);
    const byServer = [...Map.groupBy(lasting, ({ server }) => server).values()];
    if (byServer.length < serverCount) return [];
    const backAtMs = byServer.map((own) => Math.max(...own.map(({ toMs }) => toMs)));
    return [{ kind: "cut off", fromMs, toMs: Math.min(...backAtMs) }];
  });
}
