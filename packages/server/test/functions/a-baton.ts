/** A server in this process, a client, and workers that a test adds. */
import { before } from "node:test";

import { createClient, createWorker, type Client, type Worker } from "@baton/sdk";
import type pg from "pg";

import { aPool } from "../a-pool.ts";
import { aServer, type TestServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const quiet = (): void => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export class TestedBaton {
  readonly cleanup = suiteCleanup();
  client!: Client;
  server!: TestServer;
  pool!: pg.Pool;

  constructor(settings: Record<string, string> = {}) {
    before(async () => {
      this.server = await aServer(this.cleanup, settings);
      this.client = createClient({ address: this.server.address, logger });
      this.pool = aPool(this.cleanup, { connectionString: this.server.databaseUrl, max: 2 });
      this.cleanup.after(() => this.client.close());
    });
  }

  async worker(options: Parameters<typeof createWorker>[0]): Promise<Worker> {
    const worker = createWorker({ address: this.server.address, logger, ...options });
    this.cleanup.after(() => worker.stop());
    await worker.start();
    return worker;
  }

  /** `name state` of each step. */
  async steps(runId: string): Promise<string[]> {
    const { steps } = await this.client.runs.get(runId);
    return steps.slice(1).map(({ name, state }) => `${name} ${state}`);
  }

  /** Waits until a run has this step running, and no job of its function. */
  suspendedAt(runId: string, name: string): Promise<void> {
    return until(async () => {
      const { steps } = await this.client.runs.get(runId);
      return (
        steps[0]?.state === "pending" &&
        steps.some((step) => step.name === name && step.state === "running")
      );
    });
  }

  /** The steps of a run that have more than one result in the database. */
  async doubledSteps(runIds: readonly string[]): Promise<unknown[]> {
    const { rows } = await this.pool.query(
      `select run_id, head::json ->> 'name' as name from baton.function_record
        where run_id = any($1) and head::json ->> 'state' in ('succeeded', 'failed', 'cancelled')
        group by 1, 2 having count(*) > 1`,
      [runIds],
    );
    return rows;
  }
}
