/** `baton channels` against one server without workers. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aServer, runCli, type CliOptions, type CliResult } from "../../../test/cli.ts";
import { aReceiver, type Receiver } from "../../../test/notifications/a-receiver.ts";
import { suiteCleanup } from "../../../test/suite.ts";

describe("baton channels", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let receiver: Receiver;
  before(async () => {
    receiver = await aReceiver(cleanup);
    ({ address } = await aServer(cleanup));
  });
  const baton = (args: readonly string[], options: CliOptions = {}): Promise<CliResult> =>
    runCli(cleanup, ["channels", ...args], { ...options, env: { BATON_ADDRESS: address } });
  const apply = (channel: object): Promise<CliResult> => {
    const rules = [{ name: "dead", events: ["job_dead"], channels: ["chat"] }];
    return baton(["apply", "-"], { input: JSON.stringify({ channels: [channel], rules }) });
  };

  it("applies a file, sends a test message and shows what became of it", async () => {
    const applied = await apply({ name: "chat", kind: "slack", url: receiver.url });
    const tested = await baton(["test", "chat"]);
    const deliveries = await baton(["deliveries"]);

    assert.match(applied.stdout, /^chat +slack +dead$/m);
    assert.match(tested.stdout, /^Delivered in \d+ ms\.$/m);
    assert.match((await receiver.next()).body, /test message/);
    assert.match(deliveries.stdout, /chat .*test message.* delivered/);
  });

  it("says what is wrong with a file", async () => {
    const { exitCode, stderr } = await apply({ name: "chat", kind: "slack", url: "ftp://x" });

    assert.equal(exitCode, 2);
    assert.match(stderr, /channels\[0\]\.url must be an http or https URL/);
  });

  it("takes a rule that expects something instead of events", async () => {
    const rule = {
      name: "late",
      tasks: ["t"],
      expect: { startWithinMs: 60_000 },
      channels: ["chat"],
    };
    const channel = { name: "chat", kind: "slack", url: receiver.url };
    const input = JSON.stringify({ channels: [channel], rules: [rule] });

    assert.match(
      (await baton(["apply", "-", "--prune"], { input })).stdout,
      /^chat +slack +late$/m,
    );
  });

  it("fails when a test message does not arrive", async () => {
    receiver.answer(500);

    const { exitCode, stdout } = await baton(["test", "chat"]);

    assert.equal(exitCode, 1);
    assert.match(stdout, /^Not delivered: http:.* answered with status 500$/m);
  });

  it("says that a list is cut at its limit", async () => {
    await apply({ name: "chat", kind: "slack", url: receiver.url });
    await baton(["test", "chat"]);
    await baton(["test", "chat"]);

    const text = await baton(["deliveries", "--limit", "1"]);
    const json = await baton(["deliveries", "--limit", "1", "--json"]);

    assert.match(text.stderr, /There are more/);
    assert.equal(JSON.parse(json.stdout).hasMore, true);
  });
});
