/** A source that makes all its calls at once, after the task `idle` is defined. */
import { definePlugin, type SourceContext } from "@baton/sdk";

async function flood({ enqueue, startRun, isRefusal }: SourceContext): Promise<void> {
  const rows = Array.from({ length: 349_000 }, () => ({}));
  const keys = Array.from({ length: 30 }, (_, key) => String(key));
  const event = Buffer.from(JSON.stringify({ emit: "rows", payload: rows }));
  await Promise.all(keys.map((key) => enqueue(event, { key })));
  const huge = keys.map(() => rows);
  const isRefused = await startRun("waits", huge, { key: "huge" }).catch(isRefusal);
  await enqueue({ task: "idle", input: { isRefused } }, { key: "last" });
}

/** It can outlast the timeout of a poll. */
let flooding: Promise<void> | undefined;

async function poll(context: SourceContext): Promise<undefined> {
  await context.enqueue({ task: "idle" }, { key: "first" });
  await (flooding ??= flood(context));
}

export default definePlugin({ name: "flood", setup: () => ({ sources: { rows: { poll } } }) });
