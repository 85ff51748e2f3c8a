/** Passwords that expire, such as IAM tokens. Neither a password nor its command is ever part of a message. */
import { spawn } from "node:child_process";
import { once } from "node:events";

import { AS_TREE, signalTree } from "@baton/sdk/internal";

import { asConnectionError } from "../errors.ts";

/** Connections come in bursts, and a cloud's command takes a second or two. Tokens last for minutes. */
const KEPT_MS = 5_000;
const WAIT_MS_MAX = 10_000;
/** The largest tokens have a few kilobytes. */
const OUTPUT_BYTES_MAX = 64 * 1024;

type Ask = (signal: AbortSignal, replicaHost?: string) => Promise<string>;

export class CurrentPassword {
  readonly #source: string;
  readonly #ask: Ask;
  #answer: Promise<string> | undefined;
  #keptUntilMs = 0;

  /** @param source its name in messages */
  constructor(source: string, ask: Ask) {
    this.#source = source;
    this.#ask = ask;
  }

  /** Concurrent calls share one request for the password. @throws a connection error */
  get(): Promise<string> {
    if (this.#answer === undefined || performance.now() >= this.#keptUntilMs) {
      this.#keptUntilMs = Infinity;
      this.#answer = this.#askOnce();
    }
    return this.#answer;
  }

  /** For a host of the read replica: a token of Amazon RDS is valid for one host. */
  forReplica(host: string): CurrentPassword {
    return new CurrentPassword(this.#source, (signal) => this.#ask(signal, host));
  }

  /** After a refused login. */
  forget(): void {
    if (this.#keptUntilMs < Infinity) this.#keptUntilMs = 0;
  }

  async #askOnce(): Promise<string> {
    const signal = AbortSignal.timeout(WAIT_MS_MAX);
    try {
      const password = await this.#ask(signal);
      if (password === "") throw new Error("its answer is empty");
      this.#keptUntilMs = performance.now() + KEPT_MS;
      return password;
    } catch (error) {
      // Every loop retries its connection, and each would start the command again.
      this.#keptUntilMs = performance.now() + KEPT_MS / 10;
      const reason =
        error instanceof Error && !signal.aborted
          ? error.message
          : `no answer within ${WAIT_MS_MAX / 1_000} s`;
      const failure = new Error(`${this.#source} gave no password: ${reason}`);
      throw Object.assign(asConnectionError(failure), { remedy: "Run it yourself to see why." });
    }
  }
}

/** @param command for the shell; it prints the password on one line */
export function passwordByCommand(command: string | undefined): CurrentPassword | undefined {
  if (!command) return undefined;
  return new CurrentPassword("BATON_DATABASE_PASSWORD_COMMAND", (signal, host) =>
    run(command, signal, host),
  );
}

async function run(command: string, signal: AbortSignal, host?: string): Promise<string> {
  const env = { ...process.env, BATON_READ_HOST: host };
  // In a process group of its own, so that a timeout also ends the shell's children.
  const child = spawn(command, {
    shell: true,
    env,
    ...AS_TREE,
    stdio: ["ignore", "pipe", "ignore"],
  });
  const kill = (): void => {
    child.stdout.destroy();
    signalTree(child, "SIGKILL");
  };
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    output += chunk;
    if (output.length > OUTPUT_BYTES_MAX) kill();
  });
  await once(child, "close", { signal }).catch((error: unknown) => {
    kill();
    throw error;
  });
  if (output.length > OUTPUT_BYTES_MAX) throw new Error("it printed more than 64 KiB");
  if (child.exitCode !== 0) throw new Error(`it exited with ${child.exitCode ?? child.signalCode}`);
  const password = output.replace(/[\r\n]+$/, "");
  if (password.includes("\n")) throw new Error("it printed more than one line");
  return password;
}
