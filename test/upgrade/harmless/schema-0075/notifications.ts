import { aReceiver } from "../../../../packages/server/test/notifications/a-receiver.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

const SECRET = "whsec_c2VjcmV0IG9mIDI0IGJ5dGVzIG9yIG1vcmU=";

/** Lets a run fail that a rule reports to the channel. */
async function reportFailure(site: Site, channel: object): Promise<void> {
  await site.http("PUT /api/v1/channels", {
    channels: [{ name: "ops", ...channel }],
    rules: [
      { name: "failures", events: ["run_failed"], channels: ["ops"], groupMs: 0, repeatMs: 0 },
    ],
  });
  await site.client.workflows.put({ name: "order", steps: { stop: { end: { state: "failed" } } } });
  await site.client.runs.start("order", null);
}

export const NOTIFICATIONS: HarmlessPrograms = {
  "a receiver gets one failed run, with a timestamp between the run's start and the delivery": {
    rows: ["A webhook body's `timestamp`", "With `repeatMs: 0`"],
    isUnmixed: true,
    outcome: { type: "run_failed", count: 1, isFresh: true },
    async run(site) {
      const receiver = await aReceiver(site.stage);
      const startMs = Date.now();
      await reportFailure(site, { kind: "webhook", url: receiver.url, secret: SECRET });
      const { type, timestamp, data } = JSON.parse((await receiver.next()).body);
      const atMs = Date.parse(timestamp);
      return { type, count: data.count, isFresh: startMs <= atMs && atMs <= Date.now() };
    },
  },
  "an SMS that gets 429 is sent again": {
    rows: ["An SMS that gets 400"],
    isUnmixed: true,
    outcome: ["To=%2B15550100", "To=%2B15550100"],
    async run(site) {
      const receiver = await aReceiver(site.stage);
      receiver.answer(429);
      await reportFailure(site, {
        kind: "sms",
        url: receiver.url,
        fields: { To: "${to}", Body: "${text}" },
        to: ["+15550100"],
      });
      const first = await receiver.next();
      receiver.answer(200);
      return [first, await receiver.next()].map(({ body }) =>
        body.split("&").find((field) => field.startsWith("To=")),
      );
    },
  },
  "an operator exports mail channels and applies them again, with their ports and user names": {
    rows: ["Channels show URLs", '`security: "tls"`'],
    outcome: ["baton 587", "baton 587"],
    async run(site) {
      const { channels } = site.connect(await site.key("operator"));
      const mail = {
        kind: "email",
        host: "localhost",
        from: "a@example.com",
        to: ["b@example.com"],
        username: "baton",
        password: "hush hush",
      } as const;
      await channels.apply({
        channels: [
          { ...mail, name: "plain" },
          { ...mail, name: "tls", security: "tls", port: 587 },
        ],
        rules: [],
      });
      const again = await channels.apply(await channels.list());
      return again.channels.map(
        (one) => one.kind === "email" && `${String(one["username"])} ${String(one["port"])}`,
      );
    },
  },
};
