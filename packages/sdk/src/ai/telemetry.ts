/** The library's telemetry inside a function. It runs in each replay, and would report all earlier calls again. */
import { AsyncLocalStorage } from "node:async_hooks";

import { getChunkTimeoutMs, registerTelemetry, type Telemetry } from "ai";

import { trusted } from "../base/trusted.ts";
import { currentScope } from "../functions/program.ts";
import { requireLibrary } from "./library-version.ts";

type Callback = (event: { readonly callId?: string; readonly execute?: () => unknown }) => unknown;
/** For one call of the AI SDK: the latest start event of each kind that a replay has held back. */
type Held = Map<string, () => unknown>;

/** Integrations that `quietReplays` must not wrap: Baton's own, and those that are wrapped already. */
const seeing = new WeakSet<Telemetry>();
const ENDS: Readonly<Record<string, readonly string[]>> = {
  onLanguageModelCallEnd: ["onLanguageModelCallStart"],
  onToolExecutionEnd: ["onToolExecutionStart"],
  onStepEnd: ["onStepStart"],
  onStepFinish: ["onStepStart"],
};

/** Modules call it when they are loaded. */
export function registerOwnTelemetry(integration: Telemetry): void {
  requireLibrary("@baton/sdk/ai", "7");
  seeing.add(integration);
  registerTelemetry(integration);
}

/** Wraps the registered integrations, so that they get no replayed events. Outside durable functions, they get every event. */
export function quietReplays(): void {
  const integrations = globalThis.AI_SDK_TELEMETRY_INTEGRATIONS ?? [];
  for (const [index, one] of integrations.entries()) {
    if (seeing.has(one)) continue;
    seeing.add((integrations[index] = quiet(one)));
  }
}

function quiet(integration: Telemetry): Telemetry {
  const byReplay = new WeakMap<object, Map<string, Held>>();
  const wrap =
    (name: string, callback: Callback): Callback =>
    (event) => {
      const replay = currentScope.getStore()?.facts?.replay;
      if (replay === undefined) return callback(event);
      const calls = byReplay.get(replay) ?? new Map<string, Held>();
      const { callId = "", execute } = event;
      const held: Held = calls.get(callId) ?? new Map();
      byReplay.set(replay, calls);
      if (replay.isReplaying) {
        calls.set(callId, held);
        if (name.endsWith("Start")) held.set(name, () => callback(event));
        for (const start of ENDS[name] ?? []) held.delete(start);
        if (name === "onEnd") calls.delete(callId);
        return execute?.();
      }
      // A call that began during the replay continues live, so its held start events are sent first.
      calls.delete(callId);
      for (const start of held.values()) void Promise.resolve(start()).catch(() => undefined);
      return callback(event);
    };
  // A proxy over an empty object, because the integration may be frozen, and its methods may use private members.
  return new Proxy<Telemetry>(
    {},
    {
      get(_, name) {
        const member: unknown = Reflect.get(integration, name);
        return typeof member === "function" &&
          typeof name === "string" &&
          /^(?:on|execute)[A-Z]/.test(name)
          ? wrap(name, trusted(member.bind(integration)))
          : member;
      },
    },
  );
}

/** The `timeout.chunkMs` of the library's call. Its own timer sees no chunk until the step has ended. */
export const chunkTimeout = new AsyncLocalStorage<number>();
const chunkTimeouts = new WeakMap<object, Map<string, number>>();

registerOwnTelemetry({
  onStart(event) {
    const facts = currentScope.getStore()?.facts;
    const ms = "timeout" in event ? getChunkTimeoutMs(trusted(event.timeout)) : undefined;
    if (facts !== undefined && ms !== undefined)
      chunkTimeouts.set(
        facts,
        (chunkTimeouts.get(facts) ?? new Map<string, number>()).set(event.callId, ms),
      );
  },
  executeLanguageModelCall({ callId, execute }) {
    const ms = chunkTimeouts.get(currentScope.getStore()?.facts ?? {})?.get(callId);
    return ms === undefined ? execute() : chunkTimeout.run(ms, execute);
  },
});
