/** A plugin whose source hands its calls to the test. */
import { definePlugin, type SourceContext } from "@baton/sdk";

export const broker: { calls?: SourceContext | undefined } = {};

export default definePlugin({
  name: "broker",
  setup: () => ({ sources: { test: { poll: async (calls) => void (broker.calls = calls) } } }),
});
