/** What plugins add to the modules, in the modules' own terms. */
import assert from "node:assert/strict";

import { RetryAfter, type ChannelKind, type RuleKind } from "@baton/sdk";
import { readFields } from "@baton/sdk/contract";
import { z } from "zod";

import type { SpecProblem } from "../base/names.ts";
import type { EngineOptions } from "../engine/core.ts";
import { fieldsOf, type ChannelFields } from "../notifications/domain/channel.ts";
import type { Send, SendResult } from "../notifications/domain/notification.ts";
import type { NotificationOptions } from "../notifications/module.ts";
import type { CustomKind } from "../schedules/domain/custom-ticks.ts";
import type { ScheduleOptions } from "../schedules/module.ts";
import { beforeTick } from "./before-tick.ts";
import { aroundSubmit } from "./around-submit.ts";
import { PluginError, type RunningPlugin } from "./running-plugin.ts";
import { partsOf } from "./start-plugins.ts";

export type PluginOptions = ScheduleOptions &
  Pick<EngineOptions, "aroundSubmit"> &
  Pick<NotificationOptions, "channelKinds"> & { readonly send: Send };

export function moduleOptionsOf(plugins: readonly RunningPlugin[]): PluginOptions {
  const channels = partsOf(plugins, (one) => one.channels);
  const rules = partsOf(plugins, (one) => one.rules);
  return {
    aroundSubmit: aroundSubmit(plugins),
    channelKinds: new Map(channels.map((entry) => [entry[0], channelFields(...entry)])),
    send: async (channel, id, message, stopping) => {
      const found = channels.find(([one]) => one === channel.kind);
      assert(found !== undefined, "the channel was checked");
      const [name, kind, plugin] = found;
      const part = `channel ${name}`;
      const send = (signal: AbortSignal): unknown => {
        const fields = validated(kind.fields, fieldsOf(channel));
        return kind.send({ id, fields, message, signal });
      };
      return plugin.call(part, send, stopping).then(resultsOf, failureOf);
    },
    ruleKinds: new Map(rules.map((entry) => [entry[0], customKind(...entry)])),
    tickHook: beforeTick(plugins),
  };
}

type Schema = ChannelKind["fields"];

function read(schema: Schema, given: unknown): ReturnType<typeof readFields> {
  const result = schema["~standard"].validate(given);
  if (!(result instanceof Promise)) return readFields(schema, given, result);
  result.catch(() => undefined);
  throw new Error("its validator must be synchronous");
}

function problemsOf(schema: Schema, given: unknown, path: string): readonly SpecProblem[] {
  return read(schema, given).problems.map((problem) => {
    const field = [path, ...problem.path].join(".");
    return { field, message: `${field}: ${problem.message}` };
  });
}

function validated(schema: Schema, given: unknown): unknown {
  const { value, problems } = read(schema, given);
  if (problems.length === 0) return value;
  throw new Error(problems.map(({ path, message }) => `${path.join(".")}: ${message}`).join("; "));
}

function channelFields(name: string, kind: ChannelKind, plugin: RunningPlugin): ChannelFields {
  return {
    secretFields: kind.secretFields ?? [],
    problemsOf: (fields, path) =>
      plugin.callSync(`channel ${name}`, () => problemsOf(kind.fields, fields, path)),
  };
}

const recipient = z.string().optional();
const Failure = z.object({
  kind: z.literal("failed"),
  error: z.string().catch("failed"),
  isRetryable: z.boolean().catch(true),
  retryAfterMs: z.number().nonnegative().optional().catch(undefined),
});
const Results = z
  .discriminatedUnion("kind", [
    z.object({ recipient, kind: z.literal("delivered") }),
    Failure.extend({ recipient }),
  ])
  .array()
  .nonempty();

/**
 * A `send` that has not thrown may return anything, such as the answer of a library, and that counts as delivered. But if it reports a
 * failure outside of a valid list, the recipients are unknown, so the whole message has failed.
 */
function resultsOf(returned: unknown): readonly SendResult[] {
  const results = Results.safeParse(returned).data;
  if (results !== undefined) return results;
  const [failure] = [returned].flat().flatMap((one) => Failure.safeParse(one).data ?? []);
  return [failure ?? { kind: "delivered" }];
}

function failureOf(error: unknown): readonly SendResult[] {
  if (!(error instanceof PluginError)) throw error;
  const retryAfterMs = error.thrown instanceof RetryAfter ? error.thrown.delayMs : undefined;
  const isRetryable = error.code === "plugin_failed";
  return [{ kind: "failed", error: error.message, isRetryable, retryAfterMs }];
}

function customKind(name: string, kind: RuleKind, plugin: RunningPlugin): CustomKind {
  const part = `rule ${name}`;
  return {
    problemsOf: (options, path) =>
      plugin.callSync(part, () => problemsOf(kind.options, options, path)),
    next: (afterMs, options, timeZone) => {
      const next: unknown = plugin.callSync(part, () =>
        kind.next(new Date(afterMs), validated(kind.options, options), timeZone),
      );
      if (next === undefined) return undefined;
      if (next instanceof Date && next.getTime() > afterMs) return next.getTime();
      const after = new Date(afterMs).toISOString();
      throw plugin.error(
        part,
        `next must return undefined or a Date after ${after}, got ${JSON.stringify(next)}`,
      );
    },
  };
}
