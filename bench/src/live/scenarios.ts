/** Streams, replies, large values and agents, on a server with default settings. */
import pg from "pg";

import { cpuSince, cpuUsed, peakMemoryMib } from "../cpu.ts";
import type { Figure } from "../figures.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { largest, percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { CONTENDERS } from "../workflows/contenders.ts";
import { startParty } from "./party.ts";

const ON_BATON = { systems: [BATON_SYSTEM], roundsDefault: 3 };
const STREAM_LOAD = { streams: 200, perSecond: 50, warmUpSeconds: 5, seconds: 10 };
const TURNS = 20;

const cost = (name: string, unit: string): Figure => ({ name, unit, isLessBetter: true });

export const STREAMS: Scenario = {
  ...ON_BATON,
  name: "streams",
  summary: "from the write of a chunk to its server-sent event, with 200 streams of 50 chunks/s",
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(await turn.system.start(turn.house));
    const start = () => startParty(stack, "stream", [site.target, site.baton?.origin ?? ""]);
    const [writer, reader] = [await start(), await start()];
    await writer.ask("work", STREAM_LOAD);
    await reader.ask("connect", STREAM_LOAD);
    const before = await cpuUsed({ site });
    const [delays] = await Promise.all([reader.ask("read", STREAM_LOAD), writer.ask("write")]);
    turn.say(`CPU seconds: ${JSON.stringify(await cpuSince({ site }, before))}`);
    for (const percent of [50, 99])
      turn.record(cost(`chunk latency, p${percent}`, "ms"), percentile(delays, percent));
    turn.record(cost("lag of the writers, p99", "ms"), percentile(await writer.ask("lags"), 99));
  },
};

export const ASK: Scenario = {
  ...ON_BATON,
  name: "ask",
  summary: "ask on a warm run, beside a call of a virtual object of Restate",
  async run(turn) {
    // Peers take part in the turn of this tree, not in that of a baseline.
    const names = turn.system === BATON_SYSTEM ? ["functions", "restate"] : ["functions"];
    for (const contender of CONTENDERS) {
      const { name, row, durability } = contender;
      if (!names.includes(name) || turn.options.engines?.includes(name) !== true) continue;
      await using stack = new AsyncDisposableStack();
      const { target } = stack.use(await contender.start(turn));
      const start = () => startParty(stack, "ask", [name, ...target]);
      const [worker, caller] = [await start(), await start()];
      await worker.ask("work");
      // The warm-up.
      await caller.ask("call", { seconds: 8 });
      const calls = await caller.ask("call", { seconds: 4 });
      for (const percent of [50, 99])
        turn.record(cost(`ask, p${percent}`, "ms"), percentile(calls, percent), row, durability);
      // Long enough for a function to be suspended.
      const paused = await caller.ask("call", { seconds: 4, pauseMs: 100 });
      turn.record(cost("ask after 100 ms, p50", "ms"), percentile(paused, 50), row, durability);
    }
  },
};

export const LARGE_VALUES: Scenario = {
  ...ON_BATON,
  name: "large-values",
  summary: "ten inputs and results of 100 MiB at once: the server's memory, another caller's wait",
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(await turn.system.start(turn.house));
    const start = () => startParty(stack, "value", [site.target]);
    const [worker, sender, other] = [await start(), await start(), await start()];
    await worker.ask("work");
    await sender.ask("prepare", { count: 10, bytes: 100 * 2 ** 20 });
    await other.ask("warmUp");
    const [waits, seconds] = await Promise.all([
      other.ask("visit"),
      sender.ask("send").then(async (sent) => {
        await other.ask("leave");
        return sent;
      }),
    ]);
    const peakMib = await peakMemoryMib(site.pids.server ?? 0);
    turn.record(cost("peak memory of the server", "MiB"), peakMib);
    turn.record(cost("longest wait of another caller", "ms"), largest(waits));
    turn.record(cost("wait of another caller, p99", "ms"), percentile(waits, 99));
    turn.record(cost("until all results are read", "s"), largest(seconds));
  },
};

export const AGENT: Scenario = {
  ...ON_BATON,
  name: "agent",
  summary: "stored bytes of an agent of the AI SDK, with 20 and 200 turns",
  roundsDefault: 1,
  async run(turn) {
    const [few, many] = [await agentBytes(turn, TURNS), await agentBytes(turn, TURNS * 10)];
    turn.record(cost(`stored, ${TURNS} turns`, "kB"), few / 1_000);
    turn.record(cost(`stored, ${TURNS * 10} turns`, "kB"), many / 1_000);
    turn.record(cost("growth with ten times the turns", "×"), many / few);
  },
};

export const CHAT: Scenario = {
  ...ON_BATON,
  name: "chat",
  summary: "time from a message to its model call, early and late in a conversation",
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const site = stack.use(await turn.system.start(turn.house));
    const chat = await startParty(stack, "chat", [site.target]);
    await chat.ask("work");
    await chat.ask("converse", { last: 499 });
    for (const [isCold, kind] of ["kept function", "new worker"].entries()) {
      // A generation has twelve turns, so each place in it counts once.
      const median = async (conversation: number, first: number): Promise<number> =>
        percentile(
          await chat.ask("converse", {
            conversation,
            first,
            last: first + 11,
            pauseMs: 200,
            isCold,
          }),
          50,
        );
      await chat.ask("converse", { conversation: 1 + isCold, last: 4, pauseMs: 200 });
      const [early, late] = [await median(1 + isCold, 5), await median(0, 500 + 12 * isCold)];
      turn.record(cost(`${kind}, turn 5`, "ms"), early);
      turn.record(cost(`${kind}, turn 500`, "ms"), late);
      turn.record(cost(`${kind}, ratio`, "×"), late / early);
    }
  },
};

async function agentBytes(turn: Turn, turns: number): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const site = stack.use(await turn.system.start(turn.house));
  const agent = await startParty(stack, "agent", [site.target]);
  const db = stack.adopt(new pg.Client(site.baton?.databaseUrl), (own) => own.end());
  await db.connect();
  await agent.ask("work");
  const before = await storedBytes(db);
  await agent.ask("converse", { turns });
  return (await storedBytes(db)) - before;
}

/** Of the live rows of all tables, with their TOAST values. File sizes would depend on vacuum, and grow by whole pages. */
async function storedBytes(db: pg.Client): Promise<number> {
  const tables = await db.query<{ readonly name: string }>(
    "select relid::regclass::text as name from pg_stat_user_tables",
  );
  const sizes = tables.rows.map(
    ({ name }) => `select pg_column_size(stored.*) as bytes from only ${name} stored`,
  );
  const { rows } = await db.query<{ readonly bytes: string }>(
    `select sum(bytes) as bytes from (${sizes.join(" union all ")}) sizes`,
  );
  return Number(rows[0]?.bytes);
}
