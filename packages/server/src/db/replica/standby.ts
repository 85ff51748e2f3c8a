/**
 * One host of the read replica, and its state. After a fault it gets no reads until a probe passes. Reads start probes and do not
 * wait for them, so a lasting fault delays no call, and a server without reads sends nothing.
 */
import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";
import type { Logger } from "pino";

import type { Finding } from "../../base/finding.ts";
import { READ_CONNECTIONS_MAX } from "../../base/limits.ts";
import type { Host } from "../connection-string.ts";
import { isConnectionError, isFull } from "../errors.ts";
import type { CurrentPassword } from "../login/password.ts";
import { sql } from "../sql.ts";
import { inCurrentSnapshot, PROMPT_MS_MAX, statementsOn, type Work } from "./current-snapshot.ts";
import { differenceOf, factsOf, lockedTable, type Facts } from "./facts.ts";
import type { Mark } from "./marks.ts";
import { isOwnFailure, PoolBusy, StandbyPool } from "./standby-pool.ts";
import { Fault, faultOf } from "./states.ts";
import { hostWarnings, standbyWarnings, type Warning } from "./warnings.ts";

/** From a fault to the next probe. */
const REST_MS = 2_000;
const PROBE_CONNECT_MS_MAX = 2_000;

export interface StandbyOptions {
  readonly applicationName: string;
  /** Used unless the URL has a password. */
  readonly currentPassword?: CurrentPassword | undefined;
  readonly logger: Pick<Logger, "info" | "warn">;
}

export interface AskPrimary {
  /** @throws Fault */
  readonly mark: () => Promise<Mark>;
  readonly facts: Facts;
}

export class Standby {
  /** Host and port. The URL is a secret. */
  readonly name: string;
  readonly #host: Host;
  readonly #primary: AskPrimary;
  readonly #logger: StandbyOptions["logger"];
  readonly #reads: StandbyPool;
  /** Probes have their own pool, so that they do not wait behind slow reads. */
  readonly #probes: StandbyPool;
  #state: "new" | "in_use" | "closed" | Fault = "new";
  #warnings: readonly Warning[] = [];
  #restsUntilMs = 0;
  #probe: Promise<void> | undefined;
  #ping: Promise<void> | undefined;

  constructor(host: Host, primary: AskPrimary, options: StandbyOptions) {
    const connectionString = host.url;
    const address = new pg.Client({ connectionString });
    const hasPassword = /\/\/[^/]*:[^/]+@|[?&]password=/.test(connectionString);
    const login = {
      application_name: options.applicationName,
      currentPassword: hasPassword ? undefined : options.currentPassword?.forReplica(address.host),
    };
    this.name = `${address.host}:${address.port}`;
    this.#host = host;
    this.#primary = primary;
    this.#logger = options.logger;
    this.#reads = new StandbyPool(host, { ...login, max: READ_CONNECTIONS_MAX });
    this.#probes = new StandbyPool(host, {
      ...login,
      max: 1,
      connectionTimeoutMillis: PROBE_CONNECT_MS_MAX,
    });
    this.#warn([]);
  }

  get state(): "new" | "in_use" | "closed" | Fault["state"] {
    return this.#state instanceof Fault ? this.#state.state : this.#state;
  }

  /** Its fault comes first. */
  get findings(): readonly Finding[] {
    return [...(this.#state instanceof Fault ? [this.#state] : []), ...this.#warnings].map(
      ({ message, remedy }) => ({
        severity: "warning",
        check: "read_replica",
        message: `The read replica ${this.name} ${message}.`,
        remedy,
      }),
    );
  }

  /** @returns undefined when the primary must answer @throws what the primary would throw too */
  async read<Result>(
    marked: Promise<Mark>,
    work: Work<Result>,
  ): Promise<{ readonly result: Result } | undefined> {
    const silence = setTimeout(() => {
      void this.#pingShared();
      silence.refresh();
    }, PROMPT_MS_MAX);
    try {
      const wanted = { mark: await marked, role: this.#host.role };
      if (this.#state !== "in_use") return undefined;
      return await this.#reads.use(async (client) =>
        // Otherwise each call in the pool's queue would wait for the same fault in turn.
        this.#state === "in_use"
          ? { result: await inCurrentSnapshot(client, wanted, work) }
          : undefined,
      );
    } catch (error) {
      if (isOwnFailure(error)) throw error;
      if (!(error instanceof PoolBusy)) this.#enter(faultOf(error));
      return undefined;
    } finally {
      clearTimeout(silence);
    }
  }

  probeIfDue(): void {
    if (this.#state instanceof Fault && performance.now() >= this.#restsUntilMs) void this.probe();
  }

  /** Finds out the state. It never throws. */
  probe(): Promise<void> {
    this.#probe ??= this.#probes
      .use((client) => this.#examine(client))
      .then(() => "in_use" as const, faultOf)
      .then((state) => {
        this.#probe = undefined;
        return this.#enter(state);
      });
    return this.#probe;
  }

  close(): void {
    this.#state = "closed";
    this.#reads.close();
    this.#probes.close();
  }

  async #examine(client: pg.Client): Promise<void> {
    const facts = await factsOf(statementsOn(client, PROMPT_MS_MAX));
    const difference = differenceOf(this.#primary.facts, facts);
    if (difference !== undefined) throw new Fault("foreign", difference);
    const wanted = { mark: await this.#primary.mark(), role: this.#host.role };
    const [locked, warnings] = await inCurrentSnapshot(client, wanted, (tx) =>
      Promise.all([lockedTable(tx), standbyWarnings(tx)]),
    );
    this.#warn(warnings);
    if (locked !== undefined) throw new Fault("conflict", `baton.${locked} is locked`);
  }

  /** Tells a frozen host from a slow query, which must go on. */
  #pingShared(): Promise<void> {
    this.#ping ??= this.#probes
      .use((client) => statementsOn(client, PROMPT_MS_MAX).query(sql`select`))
      .catch((error: unknown) => {
        if (isConnectionError(error) && !isFull(error)) this.#reads.breakAll(faultOf(error));
      })
      .then(() => sleep(PROMPT_MS_MAX / 2, undefined, { ref: false }))
      .finally(() => {
        this.#ping = undefined;
      });
    return this.#ping;
  }

  #warn(found: readonly Warning[]): void {
    const told = new Set(this.#warnings.map(({ message }) => message));
    this.#warnings = [...hostWarnings(this.#host), ...found];
    for (const { message, remedy } of this.#warnings) {
      if (!told.has(message))
        this.#logger.warn({ host: this.name }, `the read replica ${message}. ${remedy}`);
    }
  }

  #enter(next: "in_use" | Fault): void {
    const before = this.state;
    if (before === "closed") return;
    this.#state = next;
    this.#restsUntilMs = performance.now() + REST_MS;
    const fields = { host: this.name, state: this.state };
    if (fields.state === before) return;
    // Its idle connections are probably dead too, and each would cost another fault after the next probe.
    if (fields.state === "unreachable") this.#reads.breakIdle();
    if (next === "in_use") return this.#logger.info(fields, "the read replica is in use");
    const level = next.state === "primary" ? "info" : "warn";
    this.#logger[level](fields, `the read replica is not used: it ${next.message}`);
  }
}
