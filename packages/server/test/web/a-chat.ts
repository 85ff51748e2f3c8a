/** A server with access control, and a worker whose function streams, publishes and replies. */
import { createClient, createWorker, durable, Fatal, task } from "@baton/sdk";

import { aServer } from "../cli.ts";

export const double = task({
  name: "double",
  run(n: number) {
    if (n < 0) throw new Fatal("negative");
    return 2 * n;
  },
});

/** Replies with all that it was told. */
export const chat = durable({
  name: "chat",
  async run(_input: null, ctx) {
    const said: unknown[] = [];
    await ctx.publish("private", "confidential");
    for (;;) {
      const { payload, reply } = await ctx.receive("say");
      if (payload === "bye") return said;
      if (payload === "fail") throw new Fatal("confidential");
      said.push(payload);
      await ctx.step(`echo-${said.length}`, (step) => step.stream("echo").write(payload));
      await ctx.publish("count", said.length);
      await reply(said.join());
    }
  },
});

export const GRANT = { streams: ["echo"], messages: ["say"], state: ["count"] };

const quiet = (): void => undefined;

export async function aChat(cleanup: Parameters<typeof aServer>[0]) {
  const apiKey = "an-administrator-key-for-the-tests-of-web-clients";
  const { address, httpPort } = await aServer(cleanup, {
    BATON_ACCESS: "on",
    BATON_ADMIN_KEY: apiKey,
  });
  const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
  const identity = { apiKey, namespace: "shop" };
  const options = { address, logger, ...identity };
  const client = createClient(options);
  cleanup.after(() => client.close());
  const worker = createWorker({ ...options, tasks: [double], workflows: [chat] });
  cleanup.after(() => worker.stop());
  await worker.start();
  return { client, identity, address, httpPort, url: `http://127.0.0.1:${httpPort}` };
}
