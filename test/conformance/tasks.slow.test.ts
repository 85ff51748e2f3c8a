/** The same payments on a real server, while the workers of all SDKs and the server are killed. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient } from "@baton/sdk";

import { BankFile } from "../../packages/torture/src/effects/bank-files.ts";
import { audit } from "../../packages/torture/src/effects/bank.ts";
import { aSite } from "../a-site.ts";
import { lacksPython } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { until, within } from "../until.ts";
import { aDirectory, aTasksWorker, skipOf, WORKERS } from "./tasks-process.ts";
import { lacksNginx } from "../a-nginx.ts";
import { ACCESS, aPlatform } from "./a-platform.ts";

const WAIT_MS_MAX = 180_000;
const CODEC = `k:${Buffer.alloc(32, 7).toString("base64")}`;
const NOTES = ["é😀", '{"$baton":"encoded:k::AAAA"}', "", "x".repeat(1_500_000)];

for (const { codec, isByUrl } of [{}, { codec: CODEC }, { isByUrl: true }])
  it(
    `pays each order once under kills${codec ? ", encrypted" : ""}${isByUrl ? ", by a URL" : ""}`,
    { skip: lacksPython() || (isByUrl === true && lacksNginx()) },
    async (t) => {
      const styles: string[] = [];
      for (const worker of WORKERS) {
        const skip = skipOf(worker, codec && "encryption");
        if (skip === false) styles.push(worker.style);
        else await t.test(worker.name, { skip });
      }
      const stage = aStage(t);
      const { server } = await aSite(stage, isByUrl ? ACCESS : {});
      const address = isByUrl
        ? await aPlatform(t, server.origin, { isCutting: true })
        : server.address;
      const client = createClient({ address, codec });
      stage.after(() => client.close());
      const directory = aDirectory(stage);
      const workers: ReturnType<typeof aTasksWorker>[] = [];
      const start = (style: string) => {
        const worker = aTasksWorker(stage, style, directory, { address, codec, slots: 2 });
        workers.push(worker);
        return worker;
      };
      const enqueue = async (index: number) => {
        const note = NOTES[index % 12] ?? "";
        const input = { order: `order-${index}`, failures: index % 3, note };
        const job = await client.enqueue<{ paid: string[]; attempt: number; note: string }>(
          "pay",
          input,
        );
        return { ...input, job };
      };
      const orders: Awaited<ReturnType<typeof enqueue>>[] = [];
      await client.tasks.put({ name: "pay", maxAttempts: 5 });

      for (const style of styles) {
        for (let count = 0; count < 24; count += 1) orders.push(await enqueue(orders.length));
        const [first, second] = [start(style), start(style)];
        await until("payments", WAIT_MS_MAX, () => first.starts[3] ?? second.starts[3]);
        const [busy, other] = first.starts.length > 3 ? [first, second] : [second, first];
        busy.child.kill("SIGKILL");
        if (style === (codec ? "async" : "def")) await server.kill().then(() => server.start());
        const seen = other.starts.length;
        for (let count = 0; count < 6; count += 1) orders.push(await enqueue(orders.length));
        await until("further payments", WAIT_MS_MAX, () => other.starts[seen + 5]);
        other.signalGroup("SIGKILL");
      }
      for (const style of styles) start(style);

      for (const { order, note, job } of orders) {
        const result = await within(WAIT_MS_MAX, order, job.result());
        const beliefs = { paid: result.paid, unpaid: [], read: {} };
        const ended = {
          id: job.id,
          generation: 1,
          state: "succeeded",
          errorCode: undefined,
          beliefs,
        };
        const entries = new BankFile(directory, order).entries();
        assert.deepEqual(audit(entries, [{ ...ended, unresolvedKeys: [], isCutShort: false }]), []);
        assert.ok(result.paid[0] === order && result.note === note);
        let chunks: unknown[] = [];
        for await (const event of job.stream("out"))
          if (event.kind !== "end") chunks = event.kind === "chunk" ? [...chunks, event.value] : [];
        assert.deepEqual(chunks, [result.attempt]);
      }
      const starts = workers.flatMap((worker) => worker.starts);
      assert.equal(new Set(starts).size, starts.length, "an attempt has started twice");
      const undisturbed = orders.reduce((sum, { failures }) => sum + failures + 1, 0);
      assert.ok(starts.length > undisturbed, "no kill has hit a handler");
    },
  );
