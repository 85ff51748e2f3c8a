/** A shell in which a test types commands, as the reader of a quick start does. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";

import type { Stage } from "./stage.ts";
import { until } from "./until.ts";

/** The first start builds the dashboard, and creates a database. */
const START_MS_MAX = 5 * 60_000;

export interface TerminalOptions {
  /** Replaces the ports after `localhost:` in each line, because the default ones may be in use. */
  readonly ports?: Readonly<Record<string, number | undefined>>;
  readonly environment?: Readonly<Record<string, string>>;
}

export class Terminal {
  /** The working directory. */
  readonly root: string;
  readonly #ports: NonNullable<TerminalOptions["ports"]>;
  readonly #environment: TerminalOptions["environment"];

  constructor(root: string, { ports = {}, environment }: TerminalOptions = {}) {
    this.root = root;
    this.#ports = ports;
    this.#environment = environment;
  }

  /** Runs a line of shell to its end. @returns its exit code, and both of its outputs */
  async attempt(line: string): Promise<{ readonly exitCode: unknown; readonly output: string }> {
    const { closed, output } = this.#spawn(line);
    const [exitCode] = await closed;
    return { exitCode, output: output() };
  }

  /** The same for a line that must succeed. @returns its outputs */
  async run(line: string): Promise<string> {
    const { exitCode, output } = await this.attempt(line);
    assert.equal(exitCode, 0, `${line}\n${output}`);
    return output;
  }

  /** Repeats a line until its output matches. */
  until(line: string, pattern: RegExp): Promise<string> {
    return until(`${pattern} from ${line}`, 60_000, async () => {
      const { output } = await this.attempt(line);
      return pattern.test(output) ? output : undefined;
    });
  }

  /** Runs a line as in a terminal of its own, until the test ends. @returns its output, as soon as that matches `ready` */
  start(stage: Pick<Stage, "after">, line: string, ready: RegExp): Promise<string> {
    const { child, closed, output } = this.#spawn(line);
    stage.after(async () => {
      // As Ctrl-C does, this reaches the whole process group.
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, "SIGINT");
      await closed;
    });
    return until(`${ready} from ${line}`, START_MS_MAX, () => {
      assert.equal(child.exitCode, null, `${line}\n${output()}`);
      return ready.test(output()) ? output() : undefined;
    });
  }

  #spawn(line: string) {
    // Nothing of the test's environment may point the commands at another database. npm needs its registry to build the manual.
    const kept = Object.entries(process.env).filter(([name]) =>
      /^(?:PATH|HOME|TMPDIR|npm_config_(?:registry|cache)|NODE_EXTRA_CA_CERTS)$/i.test(name),
    );
    const env = { ...Object.fromEntries(kept), ...this.#environment };
    const typed = line.replaceAll(/(?<=localhost:)\d+/g, (port) =>
      String(this.#ports[port] ?? port),
    );
    const child = spawn("sh", ["-c", typed], { cwd: this.root, env, detached: true });
    let text = "";
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
    return { child, closed: once(child, "close"), output: () => text };
  }
}
