/** A source that makes all its calls at once, after the task `idle` is defined. */
import { definePlugin } from "@baton/sdk";

const rows = Array.from({ length: 349_000 }, () => ({}));

export default definePlugin({
  name: "flood",
  timeoutMs: 300_000,
  setup: () => ({
    sources: {
      rows: {
        async poll({ enqueue, startRun, isRefusal }) {
          await enqueue({ task: "idle" }, { key: "first" });
          const event = Buffer.from(JSON.stringify({ emit: "rows", payload: rows }));
          await Promise.all(
            Array.from({ length: 30 }, (_, key) => enqueue(event, { key: String(key) })),
          );
          const isRefused = await startRun(
            "waits",
            Array.from({ length: 30 }, () => rows),
            { key: "huge" },
          ).catch(isRefusal);
          await enqueue({ task: "idle", input: { isRefused } }, { key: "last" });
          return 3_600_000;
        },
      },
    },
  }),
});
