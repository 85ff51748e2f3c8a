/** The bank of real processes: a file of entries for each order, in a directory that workers and judge share. */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { durable, task, type Task, type Workflow, type WorkflowContext } from "@baton/sdk";

import type { Entry } from "./bank.ts";
import * as orders from "./order-function.ts";

const LATENCY_MS_MAX = 30;

export class BankFile implements orders.Teller {
  readonly #file: string;

  constructor(directory: string, order: string) {
    this.#file = path.join(directory, `${order}.books`);
  }

  /** By one system call, so that `kill -9` takes nothing that was booked. */
  book(entry: Entry): void {
    appendFileSync(this.#file, `${JSON.stringify(entry)},\n`);
  }

  entries(): readonly Entry[] {
    const text = readFileSync(this.#file, { encoding: "utf8", flag: "a+" });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `book` writes the file.
    return JSON.parse(`[${text.slice(0, -2)}]`) as Entry[];
  }

  hasOutage(): boolean {
    return existsSync(`${this.#file}.outage`);
  }

  setOutage(hasOutage: boolean): void {
    if (hasOutage) writeFileSync(`${this.#file}.outage`, "");
    else rmSync(`${this.#file}.outage`, { force: true });
  }

  delay(isLong = false): Promise<void> {
    return sleep(isLong ? 3 * orders.LATE_MS : Math.random() * LATENCY_MS_MAX);
  }
}

export function transferTask(directory: string): Task {
  return task({
    name: orders.TRANSFER_TASK,
    run: (input: orders.Transfer, ctx) =>
      orders.transfer(new BankFile(directory, input.order), input, ctx),
  });
}

export function orderFunction(directory: string): Workflow<orders.OrderInput> {
  const run = (
    input: orders.OrderInput,
    ctx: WorkflowContext<orders.OrderInput>,
  ): Promise<unknown> => orders.runOrder(input, ctx, new BankFile(directory, input.order));
  return durable({ name: orders.ORDER_FUNCTION, run });
}
