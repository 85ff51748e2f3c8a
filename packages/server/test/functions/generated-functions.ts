/** Generated durable functions, and what they give as plain JavaScript without Baton. */
import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";
import * as fc from "fast-check";

export type Statement =
  | {
      kind:
        | "step"
        | "flaky"
        | "fatal"
        | "call"
        | "child"
        | "sleep"
        | "signal"
        | "random"
        | "undoable";
    }
  | { kind: "race"; winner: "step" | "sleep" | "signal" }
  | { kind: "loop"; count: number; body: Statement[] }
  | { kind: "if"; yes: Statement[]; no: Statement[] }
  | { kind: "try"; body: Statement[]; handler: Statement[] | null; last: Statement[] }
  | { kind: "all"; branches: Statement[][] };

const LEAVES = [
  "step",
  "step",
  "undoable",
  "flaky",
  "call",
  "child",
  "sleep",
  "signal",
  "random",
  "fatal",
] as const;

export const programs: fc.Arbitrary<Statement[]> = fc.letrec<{
  one: Statement;
  block: Statement[];
}>((tie) => ({
  block: fc.array(tie("one"), { minLength: 1, maxLength: 3 }),
  one: fc.oneof(
    { maxDepth: 2, depthIdentifier: "statement" },
    { weight: 5, arbitrary: fc.record({ kind: fc.constantFrom(...LEAVES) }) },
    fc.record({ kind: fc.constant("race"), winner: fc.constantFrom("step", "sleep", "signal") }),
    fc.record({
      kind: fc.constant("loop"),
      count: fc.integer({ min: 2, max: 3 }),
      body: tie("block"),
    }),
    fc.record({ kind: fc.constant("if"), yes: tie("block"), no: tie("block") }),
    fc.record({
      kind: fc.constant("try"),
      body: tie("block"),
      handler: fc.option(tie("block"), { freq: 3 }),
      last: tie("block"),
    }),
    fc.record({
      kind: fc.constant("all"),
      branches: fc.array(tie("block"), { minLength: 2, maxLength: 3 }),
    }),
  ),
})).block;

/** The report of a program whose run differs from plain JavaScript. @param fault what was done to the run */
export function programReport(program: readonly Statement[], fault: string): string {
  const law = "A function ends as plain JavaScript does, and has the same effects.";
  return `Broken law:\n  ${law}\nFault:\n  ${fault}\nProgram:\n${linesOf(program).join("\n")}\n`;
}

function linesOf(block: readonly Statement[]): string[] {
  return block.flatMap((one) => statementLines(one).map((line) => `  ${line}`));
}

function statementLines(one: Statement): string[] {
  if (one.kind === "race") return [`await race({ winner: "${one.winner}" });`];
  if (one.kind === "loop")
    return [`for (let n = 0; n < ${one.count}; n += 1) {`, ...linesOf(one.body), "}"];
  if (one.kind === "if")
    return ["if (condition) {", ...linesOf(one.yes), "} else {", ...linesOf(one.no), "}"];
  if (one.kind === "all") {
    const branches = one.branches.flatMap((block) => [
      "(async () => {",
      ...linesOf(block),
      "})(),",
    ]);
    return ["await all([", ...branches.map((line) => `  ${line}`), "]);"];
  }
  if (one.kind !== "try") return [`await ${one.kind}();`];
  const handler = one.handler === null ? [] : ["} catch {", ...linesOf(one.handler)];
  return ["try {", ...linesOf(one.body), ...handler, "} finally {", ...linesOf(one.last), "}"];
}

export interface Hooks {
  /** The code of a step runs. @param key its idempotency key */
  effect(key: string): unknown;
  /** The function has come back from an await. */
  resumed?(): Promise<never> | undefined;
}

const mix = (value: number, name: string): number =>
  Array.from(name).reduce((sum, one) => (sum * 31 + one.charCodeAt(0)) % 1_000_003, value);

export const mixer = task({
  name: "mixer",
  run: ({ value, name }: { value: number; name: string }) => mix(value, name),
});
export const child = durable({
  name: "child",
  run: ({ value, name }: { value: number; name: string }, ctx) =>
    ctx.step("mix", () => mix(value, name)),
});

/** Every value depends on all before it. Steps in a loop repeat their names. */
export async function interpret(
  ctx: WorkflowContext,
  hooks: Hooks,
  block: Statement[],
  start = 1,
  path = "s",
): Promise<number> {
  let value = start;
  for (const [index, statement] of block.entries()) {
    value = await statementOf(ctx, hooks, statement, value, `${path}${index}`);
    const hung = hooks.resumed?.();
    if (hung !== undefined) await hung;
  }
  return value;
}

async function statementOf(
  ctx: WorkflowContext,
  hooks: Hooks,
  one: Statement,
  value: number,
  name: string,
): Promise<number> {
  const inner = (block: Statement[], label: string, from = value) =>
    interpret(ctx, hooks, block, from, `${name}${label}`);
  const code = async ({ idempotencyKey }: { idempotencyKey: string }) => {
    await hooks.effect(idempotencyKey);
    return mix(value, name);
  };
  switch (one.kind) {
    case "step":
      return ctx.step(name, code);
    case "undoable":
      return ctx.step(name, code, { idempotent: true, compensate: (_result, step) => code(step) });
    case "flaky":
      return ctx.step(
        name,
        (step) => (step.attempt < 2 ? Promise.reject(new Error("flaky")) : code(step)),
        { retry: { baseMs: 1 } },
      );
    case "fatal":
      return ctx.step(name, async (step) =>
        Promise.reject<number>(new Fatal(`no ${await code(step)}`)),
      );
    case "call":
      return ctx.call(name, mixer, { value, name });
    case "child":
      return ctx.call(name, child, { value, name });
    case "sleep":
      return ctx.sleep(name, 2).then(() => value);
    case "signal":
      return ctx.waitFor<number>(name).then((payload) => mix(value + payload, name));
    case "random": {
      // A replay that drew another number would disagree with the step.
      const drawn = await ctx.random(name.length % 2 === 0 ? undefined : `${name}r`);
      return (await ctx.step(name, () => drawn)) === drawn ? value : -1;
    }
    case "race": {
      const first = {
        step: () => ctx.step(`${name}w`, code),
        sleep: () => ctx.sleep(`${name}w`, 2),
        signal: () => ctx.waitFor<number>(name),
      };
      const won = await ctx.race(name, {
        late: ctx.sleep(`${name}l`, "1d"),
        never: ctx.waitFor(`${name}n`),
        first: first[one.winner](),
      });
      return mix(value, JSON.stringify(won));
    }
    case "loop": {
      let last = value;
      for (let round = 0; round < one.count; round += 1) last = await inner(one.body, "b", last);
      return last;
    }
    case "if":
      return value % 2 === 0 ? inner(one.yes, "y") : inner(one.no, "n");
    case "try":
      try {
        return await inner(one.body, "t");
      } catch (error) {
        if (one.handler === null) throw error;
        return await inner(one.handler, "c", mix(value, String(error)));
      } finally {
        await inner(one.last, "f");
      }
    case "all": {
      // Which branch fails first is a matter of timing, so all of them end before that counts.
      const branches = one.branches.map((branch, index) => inner(branch, `p${index}`));
      await Promise.allSettled(branches);
      return mix(value, String(await Promise.all(branches)));
    }
  }
}

export interface Expected {
  end: { output: number } | { error: string };
  /** The steps whose code has had an effect, compensations included. */
  effects: string[];
  /** To be sent, in this order. */
  signals: { name: string; payload: number }[];
  /** Effects and awaits. */
  pointCount: number;
}

/** Runs a program with a `ctx` that records nothing. */
export async function expected(program: Statement[]): Promise<Expected> {
  const counts = new Map<string, number>();
  const [effects, signals, undos] = [
    [] as string[],
    [] as Expected["signals"],
    [] as (() => unknown)[],
  ];
  let pointCount = 0;
  const next = (name: string) => counts.set(name, (counts.get(name) ?? 0) + 1).get(name) ?? 1;
  const never = () => new Promise<never>(() => undefined);
  const ctx = {
    async step(
      name: string,
      run: (step: object) => unknown,
      options?: { compensate?: (result: unknown, step: object) => unknown },
    ) {
      const count = next(name);
      const key = count === 1 ? name : `${name}~${count}`;
      try {
        const result = await run({ attempt: 2, idempotencyKey: key });
        if (options?.compensate)
          undos.push(() => options.compensate?.(result, { idempotencyKey: `${key}.compensate` }));
        return result;
      } catch (error) {
        throw Object.assign(new Error(`Step ${key} failed: ${(error as Error).message}`), {
          name: "StepFailed",
        });
      }
    },
    call: async (_name: string, _target: unknown, input: { value: number; name: string }) =>
      mix(input.value, input.name),
    sleep: async (_name: string, until: unknown) => (until === "1d" ? never() : undefined),
    async waitFor(name: string) {
      if (name.endsWith("n")) return never();
      const payload = next(`signal ${name}`);
      signals.push({ name, payload });
      return payload;
    },
    random: async () => Math.random(),
    race: async (_name: string, { first }: { first: Promise<unknown> }) => ({
      winner: "first",
      value: await first,
    }),
  };
  const hooks: Hooks = {
    effect: (key) => (pointCount += Math.sign(effects.push(key))),
    resumed: () => void (pointCount += 1),
  };
  const end = await interpret(ctx as unknown as WorkflowContext, hooks, program).then(
    (output) => ({ output }),
    async (error: Error) => {
      for (const undo of undos.toReversed()) await undo();
      return { error: error.message };
    },
  );
  return { end, effects: effects.toSorted(), signals, pointCount };
}

/** The step of an idempotency key. */
export function stepOfKey(key: string): string {
  return key.split(":").slice(3).join(":");
}
