/** Push notifications through an ntfy server. See https://docs.ntfy.sh/publish/#publish-as-json */
import { channelKind, definePlugin, Fatal, task } from "@baton/sdk";
import { z } from "zod";

/** ntfy takes 4,096 bytes, and a character has at most four. */
const MESSAGE_CHARACTERS_MAX = 1_000;
const topic = z.string().regex(/^[\w-]{1,64}$/, "must be 1 to 64 letters, digits, - or _");
const priority = z.int().min(1).max(5).optional();

export default definePlugin({
  name: "ntfy",
  description: "Push notifications through ntfy.",
  settings: z.object({ url: z.url({ protocol: /^https?$/ }), token: z.string().optional() }),
  setup({ settings: { url, token } }) {
    /**
     * @param {{ message: string } & Record<string, unknown>} notification
     * @param {AbortSignal} signal
     */
    async function publish(notification, signal) {
      const message = Array.from(notification.message).slice(0, MESSAGE_CHARACTERS_MAX).join("");
      const response = await fetch(url, {
        method: "POST",
        headers: token ? { authorization: `Bearer ${token}` } : {},
        body: JSON.stringify({ ...notification, message }),
        signal,
      });
      await response.body?.cancel();
      if (response.ok) return;
      const problem = `ntfy answered ${response.status}`;
      throw response.status === 400 ? new Fatal(problem) : new Error(problem);
    }

    return {
      channels: {
        ntfy: channelKind({
          fields: z.object({ topic, priority }),
          send: ({ fields, message: { title, text, jobs, runs = [] }, signal }) =>
            publish({ ...fields, title, message: text, click: [...jobs, ...runs][0]?.url }, signal),
        }),
      },
      tasks: [
        task({
          name: "ntfy",
          description: "Sends a push notification.",
          input: z.object({ topic, priority, title: z.string().optional(), message: z.string() }),
          run: (input, ctx) => publish(input, ctx.signal),
        }),
      ],
    };
  },
});
