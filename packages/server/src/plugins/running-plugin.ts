/** A plugin that has started. Every call of its code goes through here, so that none takes long and no error shows its secrets. */
import { addAbortListener } from "node:events";
import { createContext, Script } from "node:vm";

import { Fatal, type Extensions, type Plugin } from "@baton/sdk";
import { Redactor } from "@baton/sdk/contract";
import type { Logger } from "pino";

import { cutText, storableText } from "../base/cut-text.ts";
import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { sdkLogger } from "../base/sdk-logger.ts";

/** Longer than other calls may take, because `setup` may load settings from another service. */
const SETUP_MS_MAX = 30_000;
/** How long a call may go on after it was aborted for a shutdown. */
const STOP_GRACE_MS = 2_000;
/** A synchronous call blocks the server, and may come while it holds a lock. */
const BLOCK_MS_MAX = 250;
/** CPU time of all such calls in one turn of the event loop: a search among ticks makes many. */
const TURN_MS_MAX = 1_000;
const REASON_CHARACTERS_MAX = 500;
const SECRET_NAME = /secret|token|passw|key|credential/i;

/** `plugin_refused` for a `Fatal`, otherwise `plugin_failed`. */
export class PluginError extends AppError {
  readonly #thrown: unknown;

  constructor(plugin: string, problem: string, thrown?: unknown) {
    const code = thrown instanceof Fatal ? "plugin_refused" : "plugin_failed";
    super(code, `Plugin "${plugin}", ${problem}`, { plugin });
    this.#thrown = thrown;
  }

  /** Not its `cause`, which logs would show unredacted. */
  get thrown(): unknown {
    return this.#thrown;
  }
}

export class RunningPlugin {
  readonly definition: Plugin;
  readonly logger: Logger;
  extensions: Extensions = {};
  readonly #redactor: Redactor;
  /** The CPU usage before the first synchronous call in this turn of the event loop. */
  #turnStart: NodeJS.CpuUsage | undefined;

  private constructor(definition: Plugin, settings: unknown, logger: Logger) {
    this.definition = definition;
    this.logger = logger.child({ plugin: definition.name });
    const secrets = secretsIn(settings, false);
    this.#redactor = new Redactor(
      secrets.map((value) => ({ name: "", value, reference: "[redacted]" })),
    );
  }

  /** @throws AppError invalid_config */
  static async start(
    definition: Plugin,
    settings: unknown,
    logger: Logger,
  ): Promise<RunningPlugin> {
    const plugin = new RunningPlugin(definition, settings, logger);
    const setup = (): Promise<Extensions> => definition.start(settings, sdkLogger(plugin.logger));
    plugin.extensions = await plugin
      .#call("start", setup, SETUP_MS_MAX, undefined)
      .catch((error: unknown) => {
        throw new AppError("invalid_config", reasonOf(error), { plugin: definition.name });
      });
    return plugin;
  }

  get name(): string {
    return this.definition.name;
  }

  /** Waits for at most the plugin's `timeoutMs`. @param part what is called, for errors @throws PluginError */
  call<Result>(
    part: string,
    work: (signal: AbortSignal) => Result | Promise<Result>,
    stopping?: AbortSignal,
  ): Promise<Result> {
    return this.#call(part, work, this.definition.timeoutMs, stopping);
  }

  /** Interrupts code that loops. @throws PluginError */
  callSync<Result>(part: string, work: () => Result): Result {
    if (this.#turnStart === undefined) setImmediate(() => (this.#turnStart = undefined));
    const { user, system } = process.cpuUsage((this.#turnStart ??= process.cpuUsage()));
    if ((user + system) / 1_000 > TURN_MS_MAX)
      throw this.error(part, `its calls have blocked the server for ${TURN_MS_MAX} ms`);
    const results: Result[] = [];
    SANDBOX["work"] = (): void => void results.push(work());
    try {
      CALL_WORK.runInContext(SANDBOX, { timeout: BLOCK_MS_MAX, displayErrors: false });
    } catch (error) {
      throw this.error(part, error);
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `work` has returned.
    const result = results[0] as Result;
    if (!(result instanceof Promise)) return result;
    result.catch(() => undefined);
    throw this.error(part, "it must be synchronous, and returned a promise");
  }

  /** @param thrown an error, or a text */
  error(part: string, thrown: unknown): PluginError {
    if (thrown instanceof PluginError) return thrown;
    const reason = cutText(this.#redactor.message(reasonOf(thrown)), REASON_CHARACTERS_MAX);
    return new PluginError(this.name, `${part}: ${storableText(reason)}`, thrown);
  }

  /** Never rejects. */
  async close(): Promise<void> {
    await this.call("close", () => this.extensions.close?.()).catch((error: unknown) =>
      this.logger.warn(reasonOf(error)),
    );
  }

  async #call<Result>(
    part: string,
    work: (signal: AbortSignal) => Result | Promise<Result>,
    timeoutMs: number,
    stopping: AbortSignal | undefined,
  ): Promise<Result> {
    const over = new AbortController();
    const givenUp = Promise.withResolvers<never>();
    const giveUp = (reason: string): void => {
      givenUp.reject(new Error(reason));
      over.abort(new Error(reason));
    };
    const timers = [setTimeout(giveUp, timeoutMs, `no answer within ${timeoutMs} ms`)];
    using _ =
      stopping &&
      addAbortListener(stopping, () => {
        over.abort(stopping.reason);
        timers.push(setTimeout(giveUp, STOP_GRACE_MS, "the server is shutting down"));
      });
    try {
      return await Promise.race([(async () => work(over.signal))(), givenUp.promise]);
    } catch (error) {
      throw this.error(part, error);
    } finally {
      timers.forEach(clearTimeout);
    }
  }
}

/** Only a script can be given a time limit. It also ends the functions that the script calls. */
const CALL_WORK = new Script("work()");
const SANDBOX: Record<string, unknown> = createContext();

function secretsIn(value: unknown, isSecret: boolean): readonly string[] {
  if (typeof value === "string") return isSecret ? [value] : [];
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, member]) =>
    secretsIn(member, isSecret || SECRET_NAME.test(name)),
  );
}
