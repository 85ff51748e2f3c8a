/** The TypeScript part of values.slow.test.ts. */
import { durable, task, type Client } from "@baton/sdk";
import type { Pool } from "pg";

/** A value of each type of docs/values.md, as texts that no language changes. */
export interface Spelling {
  integer: string;
  /** The bits of the double, in hex. */
  float: string;
  decimal: string;
  /** Bytes and text are in hex. */
  data: string;
  text: string;
  /** Milliseconds since 1970. */
  time: string;
  /** The number of members of the list and of the map. */
  count: string;
  note: "absent" | "present";
}

/** Asks a party to send a box to `other` by a place, or to read one from there. `id` names the run or the event. */
export interface Order {
  place: string;
  other: string;
  id: string;
  spelling: Spelling;
}

function boxOf({ integer, float, decimal, data, text, time, count, note }: Spelling) {
  const items = Array.from({ length: Number(count) }, (_, index) => index);
  return {
    ...{ decimal, items, counts: Object.fromEntries(items.map((one) => [`k${one}`, one])) },
    integer: Number.isSafeInteger(Number(integer)) ? Number(integer) : BigInt(integer),
    float: Buffer.from(float, "hex").readDoubleBE() as number | bigint,
    data: Buffer.from(data, "hex").toString("base64"),
    text: Buffer.from(text, "hex").toString(),
    time: new Date(Number(time)).toISOString(),
    note: note === "absent" ? null : note,
  };
}
export type Box = ReturnType<typeof boxOf>;

export function spell(box: Box): Spelling {
  const float = Buffer.alloc(8);
  // JSON does not tell a large float from an integer, so it can arrive as a bigint.
  float.writeDoubleBE(Number(box.float));
  // Node also decodes the URL-safe alphabet, which other readers refuse.
  const data = Buffer.from(atob(box.data), "latin1").toString("hex");
  const isWhole = Object.keys(box.counts).length === box.items.length;
  return {
    ...{ integer: String(box.integer), float: float.toString("hex"), decimal: box.decimal, data },
    ...{ text: Buffer.from(box.text).toString("hex"), time: String(Date.parse(box.time)) },
    count: isWhole ? String(box.items.length) : "different",
    note: box.note === null ? "absent" : "present",
  };
}

/** The tasks and functions of one party. */
export function typeScriptParty(
  name: string,
  options: { largeIntegers?: "bigint" },
  client: Client,
  pool: Pool,
) {
  const obey = task({
    ...{ ...options, name: `${name}-obey`, maxAttempts: 2, retry: { baseMs: 1 } },
    async run({ place, other, id, spelling }: Order, ctx): Promise<unknown> {
      const box = boxOf(spelling);
      const actions: Record<string, () => Promise<unknown>> = {
        input: async () => (await client.enqueue(`${other}-spell`, box)).id,
        run: async () => (await client.runs.start(`${other}-workflow`, box)).id,
        event: () => client.emit(`${other}.happened`, box, { id }),
        signal: () => client.runs.signal(id, { name: "go", payload: box }),
        message: () => client.runs.send(id, { name: "go", payload: box }),
        result: async () => spell(await client.job<Box>(id).result()),
        state: async () => spell((await client.runs.state<Box>(id, "box")) ?? ({} as Box)),
        async chunk() {
          await ctx.stream("box").write(box);
          return ctx.job.id;
        },
        async chunks() {
          for await (const event of client.streams.read<Box>({ jobId: id }, "box"))
            if (event.kind === "chunk") return spell(event.value);
          return undefined;
        },
        async checkpoint() {
          const saved = await ctx.loadCheckpoint<Box>();
          if (saved) return spell(saved);
          await ctx.saveCheckpoint(box);
          throw new Error("The next attempt reads the checkpoint.");
        },
        async transaction() {
          const kept = await ctx.transaction("keep", pool, () => Promise.resolve(box));
          if (ctx.job.attempt === 1) throw new Error("The next attempt reads the result.");
          return spell(kept);
        },
      };
      return actions[place]?.();
    },
  });
  const tasks = [
    obey,
    task({ ...options, name: `${name}-spell`, on: `${name}.happened`, maxAttempts: 1, run: spell }),
    task({ ...options, name: `${name}-make`, run: boxOf }),
  ];
  const workflows = [
    durable({
      ...{ ...options, name: `${name}-workflow` },
      async run(box: Box, ctx) {
        const kept = await ctx.step("keep", () => box);
        return ctx.call("spell", `${name}-spell`, kept);
      },
    }),
    durable({
      ...{ ...options, name: `${name}-waiter` },
      run: async (_: unknown, ctx) => spell(await ctx.waitFor<Box>("go")),
    }),
    durable({
      ...{ ...options, name: `${name}-publisher` },
      run: (spelling: Spelling, ctx) => ctx.publish("box", boxOf(spelling)),
    }),
  ];
  return { tasks, workflows };
}
