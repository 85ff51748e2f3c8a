import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { dialectOf } from "../../../compat/conductor/legacy/dialect.ts";
import { compileWorkflow } from "../../definitions/domain/compile-workflow.ts";
import { decide } from "./decide.ts";
import {
  valueKey,
  type Decided,
  type RunEvent,
  type StartedChild,
  type StartedJob,
  type TimerKind,
} from "../../runs/domain/decision.ts";
import type { StepDefinitions, WorkflowDefinition } from "../../definitions/domain/definition.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { initialState, type RunState } from "../../runs/domain/run-state.ts";

const BUDGET = { characters: Infinity, changes: Infinity };

type JobResult = { readonly fails: string } | { readonly gives: unknown };

/** Runs a workflow in memory: each job ends at once, as its task says. */
class Rehearsal {
  readonly ran: string[] = [];
  program: Program;
  /** The child runs that were started. None of them runs by itself. */
  readonly children: StartedChild[] = [];
  readonly #parts: ReadonlyMap<string, Program>;
  readonly #tasks: Readonly<Record<string, (input: unknown) => unknown>>;
  readonly #rows = new Map<string, unknown>();
  #state: RunState;
  #waiting: StartedJob[] = [];
  end: Decided["end"];
  nowMs = Date.UTC(2026, 0, 1);
  timers: {
    readonly step: number;
    readonly what: TimerKind;
    readonly dueMs: number;
  }[] = [];

  constructor(
    definition: Omit<WorkflowDefinition, "name">,
    tasks: Readonly<Record<string, (input: unknown) => unknown>> = {},
  ) {
    const compiled = compileWorkflow({ name: "test", ...definition });
    assert.equal(compiled.kind, "program", JSON.stringify(compiled));
    assert(compiled.kind === "program");
    this.program = compiled.program;
    this.#parts = compiled.parts;
    this.#tasks = tasks;
    this.#state = initialState(compiled.program);
  }

  tell(happening: RunEvent, input: unknown = null): this {
    const facts = {
      id: "run",
      input: JSON.stringify(input),
      startedMs: 0,
      nowMs: this.nowMs,
      isPaused: false,
      isWaiting: false,
      payloadBytesMax: 1_000_000,
      approvalUrl: (step: string) => `/approvals/${step}`,
      dialect: dialectOf(this.program),
      budget: BUDGET,
    };
    const decided = decide(this.program, facts, this.#state, [happening], (ref) => {
      return {
        value: this.#rows.get(valueKey({ ...ref, branchCount: undefined })) ?? null,
        characters: 0,
      };
    });
    assert(decided.kind === "decided");
    this.#state = JSON.parse(JSON.stringify(decided.state)) as RunState;
    for (const { step, what, branch, value } of decided.values) {
      if (branch === undefined) this.#rows.set(valueKey({ step, what }), JSON.parse(value));
      else {
        const key = valueKey({ step, what: "branches" });
        const outputs = (this.#rows.get(key) as unknown[] | undefined) ?? [];
        outputs[branch] = JSON.parse(value);
        this.#rows.set(key, outputs);
      }
    }
    this.timers.push(...decided.timers);
    this.#waiting.push(...decided.jobs);
    this.children.push(...decided.runs);
    this.end = decided.end;
    return this;
  }

  start(input?: unknown): this {
    return this.tell({ kind: "started" }, input).work(input);
  }

  /** Leaves this run, and runs the `steps` of its first item instead. */
  enterItem(): this {
    const [{ workflow, input } = assert.fail()] = this.children.splice(0);
    assert("programHash" in workflow);
    this.program = this.#parts.get(workflow.programHash) ?? assert.fail();
    this.#state = initialState(this.program);
    return this.start(JSON.parse(input));
  }

  /** Runs jobs until none is left. */
  work(input?: unknown): this {
    while (this.#waiting.length > 0) this.workOnce(input);
    return this;
  }

  /** Runs the job that has waited longest. */
  workOnce(input?: unknown): this {
    for (const job of this.#waiting.splice(0, 1)) {
      const { step, branch } = job;
      const task = job.job.task;
      this.ran.push(task);
      let result: JobResult;
      try {
        result = { gives: this.#tasks[task]?.(JSON.parse(job.job.input)) ?? null };
      } catch (error) {
        result = { fails: (error as Error).message };
      }
      const ended =
        "fails" in result
          ? ({ state: "dead", error: { code: "Error", message: result.fails } } as const)
          : ({ state: "succeeded", result: JSON.stringify(result.gives) } as const);
      this.tell({ kind: "ended", step, branch, ...ended }, input);
    }
    return this;
  }
}

function fail(message: string): () => never {
  return () => {
    throw new Error(message);
  };
}

const task = (name: string, more: object = {}) => ({ task: name, ...more });

describe("a run", () => {
  it("starts the next branch when one cannot start", () => {
    const all = {
      ...task("t", { each: "${input}", input: "${item}${item}" }),
      ...{ parallelMax: 1, failuresMax: 1 },
    };
    // Twice this is more than an input may have.
    const run = new Rehearsal({ steps: { all } }).start(["x".repeat(600_000), "b"]);
    assert.deepEqual([run.ran, run.end?.state], [["t"], "succeeded"]);
  });

  it("gives no output of an earlier iteration for a branch that failed", () => {
    let count = 0;
    const once = (input: unknown): unknown => (++count > 2 ? fail("no")() : input);
    const said: unknown[] = [];
    const say = (input: unknown): unknown => said.push(input);
    const parts = task("once", { each: ["a", "b"], input: "${item}", failuresMax: 2 });
    const inner = { parts, say: task("say", { input: "${parts.output}" }) };
    new Rehearsal(
      { steps: { loop: { loop: { items: [1, 2] }, steps: inner } } },
      { once, say },
    ).start();
    assert.deepEqual(said, [
      ["a", "b"],
      [null, null],
    ]);
  });

  it("runs its last steps however often other runs cancel it", () => {
    const definition = { steps: { a: task("a") }, finally: { clean: task("clean") } };
    const run = new Rehearsal(definition).tell({ kind: "started" });
    const cancelled = { kind: "cancelled", reason: undefined, isForced: false } as const;
    run.tell(cancelled).tell(cancelled).work();
    assert.deepEqual([run.ran, run.end?.state], [["a", "clean"], "cancelled"]);
  });

  it("can be stopped in its last steps by force, also when it ends because of a failure", () => {
    const last = { one: task("one"), two: task("two", { needs: "one" }) };
    const steps = { a: task("a"), b: { wait: { signal: "go" } } };
    const run = new Rehearsal({ steps, finally: last, failFast: true }, { a: fail("no") });
    const cancelled = { kind: "cancelled", reason: undefined } as const;
    run
      .tell({ kind: "started" })
      .workOnce()
      .tell({ ...cancelled, isForced: true })
      .work();
    assert.deepEqual([run.ran, run.end?.state], [["a", "one"], "failed"]);
  });

  it("refuses more signals than it keeps, and loses none", () => {
    const run = new Rehearsal({ steps: { all: task("t") } }).tell({ kind: "started" });
    const signal = { kind: "signalled", signal: "go", payload: 1 } as const;
    for (let count = 0; count < 100; count += 1) run.tell(signal);
    assert.throws(() => run.tell(signal), /100 signals "go" are already buffered/);
  });

  it("goes on when all branches of a step end in one decision", () => {
    const steps: StepDefinitions = {
      all: { each: ["a", "b"], task: "t" },
      next: { pass: "${all.output}" },
    };
    const compiled = compileWorkflow({ name: "test", steps });
    assert(compiled.kind === "program");
    const { program } = compiled;
    const facts = { id: "run", input: "null", startedMs: 0, nowMs: 0, approvalUrl: () => "" };
    const decideAll = (state: RunState, events: readonly RunEvent[]): Decided => {
      const decided = decide(
        program,
        {
          ...facts,
          dialect: dialectOf(program),
          budget: BUDGET,
          isPaused: false,
          isWaiting: false,
          payloadBytesMax: 1_000,
        },
        state,
        events,
      );
      assert(decided.kind === "decided", "it asks for rows that cannot be there yet");
      return decided;
    };
    const { state, jobs } = decideAll(initialState(program), [{ kind: "started" }]);

    const { end } = decideAll(
      state,
      jobs.map(({ step, branch }) => {
        return { kind: "ended", step, branch, state: "succeeded", result: `${branch}` };
      }),
    );

    assert.deepEqual(end, { state: "succeeded", output: "[0,1]", error: undefined });
  });

  it("runs steps after those that they refer to, and ends with the output of the last one", () => {
    const steps: StepDefinitions = {
      ship: task("ship", { input: { payment: "${charge.output.id}" } }),
      charge: task("charge", { input: "${input.amount}" }),
    };
    const run = new Rehearsal(
      { steps },
      {
        charge: (amount) => ({ id: `payment of ${String(amount)}` }),
        ship: (input) => input,
      },
    ).start({ amount: 5 });
    assert.deepEqual(run.ran, ["charge", "ship"]);
    assert.deepEqual(run.end, {
      state: "succeeded",
      output: '{"payment":"payment of 5"}',
      error: undefined,
    });
  });

  it("runs what does not depend on a failed step, what waits for failures, and the steps for the end", () => {
    const run = new Rehearsal(
      {
        steps: {
          a: task("a"),
          b: task("b", { needs: "a" }),
          c: task("c"),
          refund: task("refund", { needs: "a", when: "failed" }),
          log: task("log", { needs: ["b", "c"], when: "ended" }),
        },
        finally: { unlock: task("unlock") },
      },
      { a: fail("no money") },
    ).start();
    assert.deepEqual(run.ran, ["a", "c", "refund", "log", "unlock"]);
    assert.deepEqual(run.end, {
      state: "failed",
      output: undefined,
      error: { code: "Error", message: "Step a failed: no money" },
      failedStep: { name: "a", child: undefined },
    });
  });

  it("goes on behind an optional step that failed", () => {
    const steps = { a: task("a", { optional: true }), b: task("b", { needs: "a" }) };
    const run = new Rehearsal({ steps }, { a: fail("broken") }).start();
    assert.deepEqual(run.ran, ["a", "b"]);
    assert.equal(run.end?.state, "succeeded");
  });

  it("runs the chosen case of a switch, and then what follows the switch", () => {
    const steps = {
      kind: {
        switch: "${input.kind}",
        cases: {
          paper: { print: task("print") },
          default: { mail: task("mail"), log: task("log") },
        },
      },
      after: task("after", { needs: "kind" }),
    };
    assert.deepEqual(new Rehearsal({ steps }).start({ kind: "paper" }).ran, ["print", "after"]);
    assert.deepEqual(new Rehearsal({ steps }).start({ kind: "x" }).ran, ["mail", "log", "after"]);
    const end = new Rehearsal({ steps }).start({ kind: "x" }).end;
    assert.equal(end?.state, "succeeded");
  });

  it("repeats a loop while its condition holds", () => {
    let count = 0;
    const steps = {
      repeat: {
        loop: { while: "next.output < 3" },
        steps: { next: task("next"), log: task("log", { needs: "next" }) },
      },
    };
    const run = new Rehearsal(
      { steps, output: "${repeat.output}" },
      { next: () => (count += 1) },
    ).start();
    assert.equal(run.ran.join(" "), "next log next log next log");
    assert.equal(
      run.end?.output,
      '{"iterations":3,"last":{"next":3,"log":null},"kept":[{"next":3,"log":null}]}',
    );
  });

  it("keeps what the steps of a loop gave, also when it is large", () => {
    const steps = {
      repeat: {
        loop: { items: [1, 2, 3], keptMax: 2 },
        steps: { next: task("next", { input: "${repeat.item}" }) },
      },
    };
    const give = (item: unknown) => (item === 2 ? "x".repeat(5_000) : item);
    const run = new Rehearsal({ steps }, { next: give }).start();
    const output: unknown = JSON.parse(run.end?.output ?? "");
    const kept = [{ next: "x".repeat(5_000) }, { next: 3 }];
    assert.deepEqual(output, { iterations: 3, last: { next: 3 }, kept });
  });

  it("refuses what its state has no room for, and says so", () => {
    const large = "x".repeat(300_000);
    const steps = { keep: { set: { a: "${input}" } }, wait: { wait: { signal: "go" } } };
    const run = new Rehearsal({ steps }).start(large);
    const signal = () => run.tell({ kind: "signalled", signal: "later", payload: large });
    assert.throws(signal, /^Error: Buffered signals must have at most 262144 char/);
    run.tell({ kind: "signalled", signal: "go", payload: null });
    assert.match(run.end?.error?.message ?? "", /^Step keep failed: the variables of a run must/);
  });

  it("takes no decision about an approval that no step waits for", () => {
    const steps = { work: task("work"), approve: { needs: "work", approval: {} } };
    const run = new Rehearsal({ steps });
    run.tell({ kind: "started" });
    const approve = () =>
      run.tell({ kind: "signalled", signal: "approval:approve", payload: {}, id: "link" });
    assert.throws(approve, { message: "Step approve is not awaiting approval." });
    run.work();
    approve();
    assert.equal(run.end?.state, "succeeded");
    assert.throws(approve, { message: "This decision has already been recorded." });
  });

  it("fails a step whose task is filled in with what no task can be called", () => {
    for (const input of [null, "", "a*", 3]) {
      const run = new Rehearsal({ steps: { a: { task: "${input}" } } }).start(input);
      assert.match(run.end?.error?.message ?? "", /^Step a failed: task must be /);
    }
  });

  it("goes through a list one by one", () => {
    const steps = {
      each: {
        loop: { items: "${input}" },
        steps: { say: task("say", { input: "${each.item} ${each.iteration}" }) },
      },
    };
    const said: unknown[] = [];
    const run = new Rehearsal({ steps }, { say: (text) => said.push(text) }).start(["a", "b"]);
    assert.deepEqual(said, ["a 1", "b 2"]);
    assert.equal(run.end?.state, "succeeded");
  });

  it("runs a step for each item of a list, and gathers the outputs in order", () => {
    const steps = { double: task("double", { each: "${input}", input: "${item}" }) };
    const run = new Rehearsal({ steps }, { double: (item) => Number(item) * 2 }).start([1, 2, 3]);
    assert.equal(run.end?.output, "[2,4,6]");
  });

  it("ends with the output of an only branch", () => {
    const steps = { double: task("double", { each: "${input}", input: "${item}" }) };
    const run = new Rehearsal({ steps }, { double: (item) => Number(item) * 2 }).start([1]);
    assert.equal(run.end?.output, "[2]");
  });

  it("starts no more branches at once than allowed, and fails after too many failures", () => {
    const steps = {
      all: task("one", { each: "${input}", input: "${item}", parallelMax: 2, failuresMax: 1 }),
    };
    const one = (item: unknown): unknown => (item === 0 ? fail("zero")() : item);
    const run = new Rehearsal({ steps }, { one }).start([0, 1, 0, 1, 1, 1, 1]);
    assert.equal(run.ran.length, 4);
    assert.equal(
      run.end?.error?.message,
      "Step all failed: 2 of 7 branches failed. The last failure: zero",
    );
  });

  it("waits for a signal, and takes one that came early", () => {
    const steps = {
      paid: { wait: { signal: "paid" } },
      ship: task("ship", { input: "${paid.output.by}" }),
    };
    const signal = { kind: "signalled", signal: "paid", payload: { by: "card" } } as const;
    const run = new Rehearsal({ steps }).start();
    assert.equal(run.ran.length, 0);
    run.tell(signal).work();
    assert.equal(run.end?.state, "succeeded");
    const early = new Rehearsal({
      steps: {
        first: { wait: { signal: "go" } },
        ...steps,
        paid: { ...steps.paid, needs: "first" },
      },
    }).start();
    early.tell(signal).tell({ kind: "signalled", signal: "go", payload: null }).work();
    assert.equal(early.end?.state, "succeeded");
  });

  it("fails an approval step that was rejected, and tells its link to others", () => {
    const steps = {
      ask: task("mail", { input: "${links.approve}" }),
      approve: { approval: {} },
      ship: task("ship", { needs: "approve" }),
    };
    const asked: unknown[] = [];
    const run = new Rehearsal({ steps }, { mail: (link) => asked.push(link) }).start();
    assert.deepEqual(asked, ["/approvals/approve"]);
    const payload = { isApproved: false, comment: "too dear" };
    run.tell({ kind: "signalled", signal: "approval:approve", payload }).work();
    assert.equal(run.end?.error?.message, "Step approve failed: It was rejected: too dear");
  });

  it("ends when a step says so, and stops the others", () => {
    const steps = {
      never: { wait: { signal: "never" } },
      stop: { end: { state: "failed", reason: "closed on ${input}" } },
    } as const;
    const run = new Rehearsal({ steps }).start("Sunday");
    assert.deepEqual(run.end?.error, { code: "run_failed", message: "closed on Sunday" });
  });

  it("runs failed steps and what follows them again after a retry", () => {
    let isBroken = true;
    const steps = { a: task("a"), b: task("b", { needs: "a" }), c: task("c", { needs: "b" }) };
    const b = (): string => (isBroken ? fail("broken")() : "fine");
    const run = new Rehearsal({ steps, finally: { clean: task("clean") } }, { b }).start();
    assert.equal(run.end?.state, "failed");
    isBroken = false;
    const instructions = [
      { step: "a", answer: "happened" },
      { step: "clean", answer: "again", isNewKey: true },
    ] as const;
    const retried = run.tell({ kind: "retried", instructions }).work();
    assert.equal(retried.end?.state, "succeeded");
    assert.deepEqual(run.ran, ["a", "b", "clean", "b", "c", "clean"]);
  });
});

describe("a missing field", () => {
  const approve = { if: "input.needsApproval", task: "approve" };
  const pay = { task: "pay", input: "accounts/${input.account}" };

  for (const input of [{ needs_approval: true }, null])
    it(`fails a condition, with the input ${JSON.stringify(input)}`, () => {
      const steps = { approve, pay: { task: "pay", needs: "approve" } };

      const run = new Rehearsal({ steps }).start(input);

      assert.deepEqual(run.ran, []);
      assert.match(JSON.stringify(run.end), /input.needsApproval is missing/);
    });

  it("fails a step that has it inside a string", () => {
    const run = new Rehearsal({ steps: { pay } }).start({ account_id: 7 });

    assert.deepEqual(run.ran, []);
    assert.match(JSON.stringify(run.end), /input.account is missing/);
  });

  const route = { switch: "${input.kind}", cases: { default: { mail: { task: "mail" } } } };

  it("fails a switch", () => {
    const run = new Rehearsal({ steps: { route } }).start({ sort: "paper" });

    assert.deepEqual(run.ran, []);
    assert.match(JSON.stringify(run.end), /input.kind is missing/);
  });

  it("selects the case null of a switch", () => {
    const steps = { route: { ...route, cases: { null: { ask: { task: "ask" } } } } };

    assert.deepEqual(new Rehearsal({ steps }).start({}).ran, ["ask"]);
  });

  it("selects the default case if it is optional, or the program is of release 0.5", () => {
    const inputSchema = { properties: { kind: { type: "string" } } };
    const stored = new Rehearsal({ steps: { route } });
    Object.assign(stored.program, { rules: 200 });

    assert.deepEqual(new Rehearsal({ inputSchema, steps: { route } }).start({}).ran, ["mail"]);
    assert.deepEqual(stored.start({}).ran, ["mail"]);
  });

  it("can be tested for", () => {
    const steps = { pay: { ...pay, if: "input.account != null && input.account > 0" } };

    assert.equal(new Rehearsal({ steps }).start({}).end?.state, "succeeded");
  });

  it("is null if the schema makes it optional", () => {
    const inputSchema = { properties: { needsApproval: { type: "boolean" } } };

    const run = new Rehearsal({ inputSchema, steps: { approve } }).start({});

    assert.equal(run.end?.state, "succeeded");
  });

  it("is null in the output of a skipped step", () => {
    const steps = {
      check: { if: "false", task: "check" },
      approve: { if: "check.output.isLarge", task: "approve" },
    };

    assert.equal(new Rehearsal({ steps }).start().end?.state, "succeeded");
  });

  describe("in the steps of an each", () => {
    const ask = { if: "lookup.output.needsApproval", task: "approve" };
    const each = (steps: StepDefinitions, item: unknown = {}, lookup: object = {}) => ({
      steps: { lookup: task("lookup", lookup), all: { each: [item], steps } },
    });

    for (const output of [{}, null, "ok"])
      it(`fails a condition, after the output ${JSON.stringify(output)}`, () => {
        const run = new Rehearsal(each({ ask }), { lookup: () => output }).start().enterItem();

        assert.match(JSON.stringify(run.end), /lookup.output.needsApproval is missing/);
      });

    for (const item of [{ account_id: 7 }, 7])
      it(`fails a string, with the item ${JSON.stringify(item)}`, () => {
        const steps = { pay: { task: "pay", input: "accounts/${item.account}" } };

        const run = new Rehearsal(each(steps, item)).start().enterItem();

        assert.match(JSON.stringify(run.end), /item.account is missing/);
      });

    it("fails a condition, in a run without an input", () => {
      const run = new Rehearsal(each({ approve })).start().enterItem();

      assert.match(JSON.stringify(run.end), /input.needsApproval is missing/);
    });

    it("fails a condition, if the whole output is read too", () => {
      const run = new Rehearsal(each({ ask: { ...ask, input: "${lookup.output}" } })).start();

      assert.match(JSON.stringify(run.enterItem().end), /needsApproval is missing/);
    });

    it("fails a condition inside a second each", () => {
      const run = new Rehearsal(each({ inner: { each: [1], steps: { ask } } })).start();

      assert.match(JSON.stringify(run.enterItem().enterItem().end), /needsApproval is missing/);
    });

    it("is null after a skipped step, if it is optional, or in a program of release 0.5", () => {
      const inputSchema = { properties: { needsApproval: { type: "boolean" } } };
      const stored = new Rehearsal(each({ ask }));
      Object.assign(stored.program, { rules: 200 });
      const skipped = new Rehearsal(each({ ask }, {}, { if: "false" }));
      const optional = new Rehearsal({ inputSchema, ...each({ approve }) });

      for (const run of [skipped, optional, stored])
        assert.equal(run.start().enterItem().end?.state, "succeeded");
    });
  });

  it("is null in a program that release 0.5 has stored", () => {
    const run = new Rehearsal({ steps: { approve } });
    Object.assign(run.program, { rules: 200 });

    assert.equal(run.start({}).end?.state, "succeeded");
  });
});
