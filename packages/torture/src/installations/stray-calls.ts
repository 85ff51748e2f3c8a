/** Calls that go to the wrong installation on purpose, and installations that race for new namespaces. */
import { BatonError, task, type Client } from "@baton/sdk";
import { namespaceOf } from "@baton/server/internal";

import { Background } from "../background.ts";
import { Failures } from "../failures.ts";
import { LOAD_TASK, loadJob } from "../load-job.ts";
import type { InstallationSite } from "./site.ts";

const TASK = task({ name: LOAD_TASK, run: () => undefined });
const STRAY_MS = 100;
const RACE_MS = 500;
/** Below the limit of namespaces. */
const RACES_MAX = 900;

export class StrayCalls {
  readonly violations: string[] = [];
  readonly failures = new Failures();
  refusedCount = 0;
  raceCount = 0;
  readonly #site: InstallationSite;
  readonly #background = new Background();

  constructor(site: InstallationSite, seed: number) {
    this.#site = site;
    site.installations.forEach((home, index) => {
      const client = site.clientOf(namespaceOf(home), site.installations.at(index - 1));
      this.#background.add(this.#stray(client, home, seed));
    });
    this.#background.add(this.#race());
  }

  stop(): Promise<void> {
    return this.#background.stop();
  }

  /** Compares where each namespace exists with its home. */
  async judge(): Promise<void> {
    const places = new Map<string, string>();
    for (const installation of this.#site.installations) {
      const client = this.#site.clientOf(namespaceOf(installation), installation);
      const homes = new Map(
        (await client.homes.list()).map((one) => [one.namespace, one.installation]),
      );
      for (const { name } of await client.namespaces()) {
        const other = places.get(name) ?? homes.get(name);
        if (other !== installation)
          this.violations.push(`namespace ${name} is in ${installation} and ${other}`);
        places.set(name, installation);
      }
    }
  }

  /** Repeats jobs of the load, each after a call that would create the namespace and the task. */
  async #stray(client: Client, home: string, seed: number): Promise<void> {
    for (let number = 0; await this.#background.sleep(STRAY_MS); number += 1) {
      const { input, idempotencyKey } = loadJob(seed, number);
      await this.#expectRefusal(client.tasks.put(TASK), home);
      await this.#expectRefusal(client.enqueue(LOAD_TASK, input, { idempotencyKey }), home);
    }
  }

  async #expectRefusal(call: Promise<unknown>, home: string): Promise<void> {
    const onRefusal = (error: unknown): void => {
      if (!(error instanceof BatonError) || error.code !== "wrong_home") throw error;
      this.refusedCount += 1;
      if (error.details["home"] !== home)
        this.violations.push(`the home is ${home}: ${error.message}`);
    };
    const onAnswer = (): void =>
      void this.violations.push(`a call for ${home} was accepted elsewhere`);
    await this.failures.tolerate(call.then(onAnswer, onRefusal));
  }

  async #race(): Promise<void> {
    while (this.raceCount < RACES_MAX && (await this.#background.sleep(RACE_MS))) {
      const namespace = `race-${(this.raceCount += 1)}`;
      const clients = this.#site.installations.map((name) => this.#site.clientOf(namespace, name));
      await Promise.allSettled(clients.map((client) => client.tasks.put(TASK)));
      for (const client of clients) client.close();
    }
  }
}
