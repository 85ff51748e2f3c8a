import assert from "node:assert/strict";
import { it } from "node:test";

import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { TracerProvider } from "@opentelemetry/sdk-trace";
import type { Telemetry } from "ai";

import { aChat } from "./a-chat.ts";

const OPERATION = "gen_ai.operation.name";

/** As `@ai-sdk/otel`, it makes the call inside a span of its own. */
const TRACING: Telemetry = {
  executeLanguageModelCall: ({ execute }) =>
    trace
      .getTracer("test")
      .startActiveSpan("theirs", { attributes: { [OPERATION]: "chat" } }, (span) =>
        Promise.resolve(execute()).finally(() => span.end()),
      ),
};

it("a model call has one span of its operation, with an integration that makes one and without", async (t) => {
  const names: string[] = [];
  const onEnd = ({ name, attributes }: { name: string; attributes: object }) =>
    void (OPERATION in attributes && names.push(name));
  const spanProcessors = [{ onStart() {}, onEnd, async forceFlush() {}, async shutdown() {} }];
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  t.after(() => (trace.disable(), context.disable()));

  for (const integrations of [TRACING, {}]) {
    const { site } = await aChat(t, [], { telemetry: { integrations } });
    await trace
      .getTracer("test")
      .startActiveSpan("worker", () => site.ask("Hello").then(() => site.idle()));
  }

  assert.deepEqual(names, ["theirs", "step model 1-1-1"]);
});
