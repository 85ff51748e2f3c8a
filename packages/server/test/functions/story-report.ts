/** What a failing story prints: the broken law, the fault, and the generated function as code. */
import type { Entry } from "../../../torture/src/effects/bank.ts";
import type {
  Block,
  OrderPlan,
  Payment,
  Statement,
} from "../../../torture/src/effects/order-plan.ts";

/** The laws of docs/function-reference.md and its guides, each with the beginnings of the faults that break it. */
const LAWS: readonly (readonly [law: string, faults: RegExp])[] = [
  ["The past is closed (law 1).", /^(started in the past|deployment rewrote)/],
  ["Only code that departs from the history pauses a run (law 1).", /^(paused|mismatch) without/],
  ["Code sees only real results (law 2).", /^succeeded without its effect/],
  [
    "After a cancel or a throw, only clean-up starts, and it does run (law 4).",
    /^(started after a stop|finally skipped)/,
  ],
  [
    "No signal, approval or reply is lost or repeated (law 5).",
    /^(signal lost|approval lost|reply lost|published state)/,
  ],
  [
    "A step in doubt runs again only if it is idempotent, or by a decision (law 6).",
    /^ran again in doubt/,
  ],
  ["A step keeps its idempotency key until its effect is undone (law 7).", /^charged twice/],
  [
    "Every effect is kept, undone, or listed as unresolved (law 7).",
    /^(effect not accounted|failed compensation not|unresolved without)/,
  ],
  ["A repair that Baton offers works, and changes nothing else.", /^(undo |asked twice)/],
  ["The chunks and progress of a step are stored before its result.", /^.* wrote .*, but has /s],
  ["Every run ends.", /^stuck/],
  ["Baton accepts a correct program, and does not throw.", /^(misuse|threw)/],
];

const BANK_FAULTS: Readonly<Record<Payment["fault"], string>> = {
  none: "",
  declined: "the bank declines the charge",
  lost: "the bank books the charge, and its response is lost",
  unstorable: "the bank books the charge, and its result is no JSON",
  late: "the charge arrives after the step's timeout",
  refund_fails: "the bank refuses the refund",
};

const UNDO_OPTIONS: Readonly<Record<Payment["undo"], readonly string[]>> = {
  none: [],
  result: ["compensate: refund"],
  key: ["compensate: { byKey: refundAndBlockKey }"],
  "known key": ["compensate: { byKey: refundIfBooked }"],
  call: ["compensate: { call: refundTask }"],
};

export interface StoryFacts {
  /** The code with which the run began. */
  readonly plan: OrderPlan;
  /** Other code that was deployed during the story. */
  readonly edits: readonly OrderPlan[];
  readonly faults: readonly string[];
  readonly events: readonly string[];
  readonly entries: readonly Entry[];
}

export function storyReport({ plan, edits, faults, events, entries }: StoryFacts): string {
  const laws = faults.map(
    (fault) =>
      LAWS.find(([, known]) => known.test(fault))?.[0] ??
      "None is listed for this fault in story-report.ts.",
  );
  return [
    ...section("Broken law", [...new Set(laws)]),
    ...section("Fault", faults),
    ...section("Program", planLines(plan)),
    ...edits.flatMap((edit) => section("Deployed during the run", planLines(edit))),
    ...section("Commands, incidents and ends", [events.join(", ") || "none"]),
    ...section("The bank's books", entries.map(entryLine)),
  ].join("\n");
}

function section(title: string, lines: readonly string[]): string[] {
  return [`${title}:`, ...indented(lines)];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

function entryLine(entry: Entry): string {
  const { kind } = entry;
  return [kind, "id" in entry ? entry.id : [], "key" in entry ? `under ${entry.key}` : []]
    .flat()
    .join(" ");
}

/** It shows what `runOrder` does with the plan, without the bookkeeping. */
function planLines({ generations, renamed = {}, removed = [] }: OrderPlan): string[] {
  const options = [
    Object.keys(renamed).length > 0 ? `renamed: ${JSON.stringify(renamed)}` : [],
    removed.length > 0 ? `removed: ${JSON.stringify(removed)}` : [],
  ].flat();
  const body = generations.flatMap((block, index) =>
    index === generations.length - 1
      ? blockLines(block)
      : around(
          `if (ctx.run.generation === ${index + 1}) {`,
          [...blockLines(block), "return ctx.continueAsNew();"],
          "}",
        ),
  );
  const head = "durable({ async run(input, ctx) {";
  return around(head + comment(options.join(", ")), body, "} });");
}

function around(first: string, body: readonly string[], last: string): string[] {
  return [first, ...indented(body), last];
}

function comment(text: string): string {
  return text === "" ? "" : ` // ${text}`;
}

function blockLines(block: Block): string[] {
  return block.flatMap(statementLines);
}

function statementLines(one: Statement): string[] {
  const name = JSON.stringify(one.id);
  switch (one.kind) {
    case "pay":
      return [`await ${paymentCode(one)};${comment(BANK_FAULTS[one.fault])}`];
    case "sleep":
      return [`await ctx.sleep(${name}, 300);`];
    case "signal":
      return ["await nextSignal();"];
    case "approval":
      return [`await ctx.approval(${name});`];
    case "ask":
      return [`await ctx.ask(${name}, clerk, pay);`];
    case "send":
      return [`await ctx.join("join ${one.id}", (await ctx.send(${name}, clerk, pay)).runId);`];
    case "bids":
      return [
        `const close = ctx.sleep("${one.id} close", 300);`,
        `while ((await ctx.race(${name}, { bid: nextSignal(), close })).winner === "bid");`,
      ];
    case "race":
      return around(`await ctx.race(${name}, {`, branchLines(one), "});");
    case "all":
    case "settled": {
      const branches = one.branches.flatMap((block) =>
        around("(async () => {", blockLines(block), "})(),"),
      );
      return around(
        `await Promise.${one.kind === "all" ? "all" : "allSettled"}([`,
        branches,
        "]);",
      );
    }
    case "catch":
      return around("try {", blockLines(one.body), "} catch {}");
    case "lock":
      return [
        ...around(
          "try {",
          [`await ctx.step("lock ${one.id}", lock);`, ...blockLines(one.body)],
          "} finally {",
        ),
        `  await ctx.cleanup(() => ctx.sleep("settle ${one.id}", 10).then(() => ctx.step("unlock ${one.id}", unlock)));`,
        "}",
      ];
    case "child":
      return around(
        `await ctx.call(${name}, childRun(async (ctx) => {`,
        blockLines(one.body),
        "}));",
      );
    case "note":
      return [`await ctx.step(${name}, note);`];
    case "patch":
      return [`if (ctx.patched(${name})) await ctx.sleep(${name}, 300);`];
    case "check":
      return [`await ctx.step(${name}, fail);`];
    case "return":
      return ["return;"];
  }
}

function paymentCode({ name, via, undo, isIdempotent }: Payment): string {
  const options = [...UNDO_OPTIONS[undo], ...(isIdempotent === true ? ["idempotent: true"] : [])];
  const work = via === "call" ? "chargeTask, order" : "charge";
  return `ctx.${via}(${JSON.stringify(name)}, ${work}${options.length > 0 ? `, { ${options.join(", ")} }` : ""})`;
}

function branchLines({ id, form, pay }: Extract<Statement, { kind: "race" }>): string[] {
  const start = pay === undefined ? "nextSignal()" : paymentCode(pay);
  const first = {
    bare: start,
    function: `() => ${start}`,
    nested: `() => ctx.race("${id} inner", { first: ${start}, never: ctx.sleep("${id} never", "1d") })`,
  }[form];
  return [
    `first: ${first},${comment(BANK_FAULTS[pay?.fault ?? "none"])}`,
    `late: ctx.sleep("${id} deadline", ${pay === undefined ? 300 : 20}),`,
  ];
}
