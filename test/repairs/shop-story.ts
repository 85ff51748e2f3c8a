/** One order under outages, cancels, kills and deployments. Its operator retries it, and answers questions from the services' books. */
import { durable, type Task, type WorkflowContext } from "@baton/sdk";

import { activationOf } from "../../packages/sdk/src/worker/checkpoints.ts";
import { extrasOf } from "../../packages/sdk/src/workflows/workflow-builder.ts";
import type { Teller } from "../../packages/torture/src/effects/order-function.ts";
import { oneOf, type Draw } from "../../packages/torture/src/effects/order-plan.ts";
import { randomOf } from "../../packages/torture/src/random.ts";
import { RefusedChange } from "../../packages/server/src/workflows/runs/domain/decision.ts";
import type {
  PlannedStep,
  RetryDecision,
} from "../../packages/server/src/workflows/runs/domain/retry-plan.ts";
import { MemorySite } from "../../packages/server/test/functions/memory-site.ts";
import { SEED } from "../../packages/server/test/seed.ts";
import { Business } from "./business.ts";
import { runShop, type Network } from "./shop-function.ts";
import { generateShop, withoutDeposit, withRenames, type ShopPlan } from "./shop-plan.ts";

type MakeWorker = (plan: ShopPlan, network: Network & Teller) => Pick<Task, "run"> | undefined;

const TURNS_MAX = 5_000;
/** From this one on, there is no outage or incident. */
const PASSES = 4;
const EVENTS = [
  "in_doubt",
  "outdated",
  "reaction",
  "maybe_reversed",
  "held",
  "paused",
  "other list",
];

/** @returns by broken law, how often and its first story; and what no story has reached */
export async function judgeShops(count: number, makeWorker: MakeWorker = inTypeScript) {
  const faults: Record<string, { count: number; first: string }> = {};
  const unseen = new Set(EVENTS);
  for (let number = 0; number < count; number += 1) {
    const random = randomOf(SEED, number);
    const story = new ShopStory((most) => Math.floor(random() * most), makeWorker);
    const {
      log,
      faults: [fault],
    } = await story.play();
    for (const event of story.events) unseen.delete(event);
    if (fault !== undefined)
      (faults[fault] ??= { count: 0, first: `${number}: ${log.join(", ")}` }).count += 1;
  }
  return { faults, unseen: [...unseen] };
}

function inTypeScript(plan: ShopPlan, network: Network): Pick<Task, "run"> {
  const { renamed, removed, version } = plan;
  const run = (_: unknown, ctx: WorkflowContext) => runShop(ctx, plan, network);
  const options = { name: "f", renamed, removed, run };
  const { task } = extrasOf(durable(options)).function ?? {};
  return {
    async run(input, context) {
      Object.assign(activationOf(context) ?? {}, { codeVersionOf: () => version });
      return task?.run(input, context);
    },
  };
}

class ShopStory {
  readonly events = new Set<string>();
  readonly #draw: Draw;
  readonly #business: Business;
  readonly #site: MemorySite;
  readonly #first: ShopPlan;
  #plan: ShopPlan;
  #isChanged = false;
  /** The keys of the steps about which a retry has asked. */
  readonly #keys = new Map<string, string>();

  constructor(draw: Draw, makeWorker: MakeWorker) {
    this.#draw = draw;
    this.#first = this.#plan = generateShop(draw);
    const business = (this.#business = new Business(this.#plan.wanted));
    this.#site = new MemorySite({ generations: [] }, draw, (_, teller) =>
      makeWorker(this.#plan, {
        ...teller,
        request(request) {
          const response = business.serve(request);
          return teller.delay().then(() => response);
        },
      }),
    );
  }

  async play(): Promise<Business> {
    const [business, site, draw] = [this.#business, this.#site, this.#draw];
    using stack = new DisposableStack();
    stack.use(site.ownTime());
    stack.defer(() => site.deploy());
    let cancelCount = 0;
    for (let pass = 1; business.faults.length === 0; pass += 1) {
      const isTroubled = pass === 1 || (pass < PASSES && draw(2) === 1);
      business.outages = new Map(draw(2) === 1 ? [["coupon", "refused"]] : []);
      if (isTroubled)
        business.outages.set(
          oneOf(draw, ["ship", ...this.#plan.wanted]),
          oneOf(draw, ["refused", "lost"] as const),
        );
      await this.#runToEnd(isTroubled && draw(3) === 2 ? draw(80) : -1);
      const { end } = site.root;
      business.log.push(`(${end?.state}: ${end?.error?.message})`);
      if (end?.state === "succeeded") business.audit();
      if (end === undefined || end.state === "succeeded") break;
      // A cancel can interrupt a `catch` block, which one later retry finishes.
      if (!isTroubled && (cancelCount -= 1) < 0) business.faults.push("failed without a cause");
      if (draw(2) === 1) business.payees = business.payees.toReversed();
      if (draw(3) === 2) this.#change(withRenames(draw, this.#plan));
      if (end.state === "cancelled") cancelCount += 1;
      this.#retry();
    }
    return business;
  }

  async #runToEnd(incidentTurn: number): Promise<void> {
    const [site, { faults }] = [this.#site, this.#business];
    for (let turn = 0; site.delayedCount > 0 || site.root.end === undefined; turn += 1) {
      const { pause, end } = site.root;
      if (turn === TURNS_MAX) return void faults.push(`stuck: ${pause?.split("\n")[0]}`);
      if (turn === incidentTurn && end === undefined) this.#incident();
      // The rest of the order is left to a new run, so this one must only not count as done.
      if (pause?.includes("another list") === true) return void this.events.add("other list");
      if (pause !== undefined && site.root.state.function?.asked?.isHeld === true)
        this.#answerHeld();
      else if (pause !== undefined && turn % 500 === 499) this.#mend(pause);
      await site.turn();
    }
  }

  /** The old effect of a release is not enough, because what it has released may have been taken again. */
  #answerHeld(): void {
    const { root } = this.#site;
    const { step = "" } = root.state.function?.asked ?? {};
    const answer =
      this.#business.lookUp(this.#keys.get(step) ?? "") === "release" ? "again" : "happened";
    this.events.add("held");
    this.#business.log.push(`(held ${step}=${answer})`);
    root.decide({ kind: "retried", isAnswer: true, decisions: [{ step, answer }] });
  }

  /** The developer rolls back, or declares the renames. If the code was right, the operator lets the run go on. */
  #mend(pause: string): void {
    const [plan, { faults, log }] = [this.#plan, this.#business];
    this.events.add("paused");
    if (plan.dropsDeposit) return this.#deploy(this.#first);
    // After another failure, or with a fresh list, the way can pass an effect.
    const { records } = this.#site.root;
    const since = records.slice(records.findLastIndex(({ state }) => state === "reset"));
    const isRelisted = log.some((line) => /list[^=]*=again/.test(line));
    if (!this.#isChanged && !isRelisted && since.every(({ state }) => state !== "failed"))
      faults.push(`paused without a cause: ${pause.split("\n")[0]}`);
    else if (plan.renamed !== plan.newNames) this.#deploy({ ...plan, renamed: plan.newNames });
    else if (pause.includes("--happened")) {
      log.push("(go on)");
      const decisions = [{ step: "*", answer: "happened" }] as const;
      this.#site.root.decide({ kind: "retried", isAnswer: true, decisions });
    }
  }

  #incident(): void {
    const { root } = this.#site;
    const kind = oneOf(this.#draw, ["kill", "cancel", "drop"]);
    this.#business.log.push(`(${kind})`);
    if (kind === "cancel") root.tell({ kind: "cancelled", reason: "no" });
    // A step has no record while it first runs, so only a recorded deposit can be told from the price.
    else if (kind === "drop" && root.records.some(({ name }) => name === "wait"))
      this.#change(withoutDeposit(this.#plan));
    else this.#site.deploy();
  }

  #change(plan: ShopPlan): void {
    if (this.#isChanged) return;
    this.#isChanged = true;
    this.#deploy(plan);
  }

  #deploy(plan: ShopPlan): void {
    const { version, newNames, renamed, removed } = (this.#plan = plan);
    this.#business.log.push(`(deploy ${JSON.stringify({ version, newNames, renamed, removed })})`);
    this.#site.deploy();
  }

  #retry(): void {
    const [{ root }, { log, faults }] = [this.#site, this.#business];
    // The operator first presses the button, and may then wish for a fresh list.
    for (const list of [
      undefined,
      oneOf(this.#draw, ["again", "happened"] as const),
      "happened",
    ] as const) {
      try {
        const decisions = list && root.questions().map((one) => this.#answer(one, list));
        log.push(
          `(retry ${decisions?.map(({ step, answer }) => `${step}=${answer}`).join(" ") ?? ""})`,
        );
        root.retry(decisions);
        return;
      } catch (error) {
        if (!(error instanceof RefusedChange)) throw error;
        if (list === "happened") return void faults.push(`no way on: ${error.message}`);
      }
    }
  }

  #answer(
    { step, danger, hasSucceeded, idempotencyKey = "" }: PlannedStep,
    list: RetryDecision["answer"],
  ): RetryDecision {
    this.events.add(String(danger));
    this.#keys.set(step, idempotencyKey);
    // `happened` is as true of a release as `again` is wise, and leaves the question to the run.
    const release = hasSucceeded ? oneOf(this.#draw, ["again", "happened"] as const) : "again";
    const answers = { held: "happened", absent: "not_happened", release, list } as const;
    const found = this.#business.lookUp(idempotencyKey);
    // A list without a result has nothing to keep.
    const result = found === "held" && !hasSucceeded ? "null" : undefined;
    return {
      step,
      result,
      answer: found === "list" && !hasSucceeded ? "not_happened" : answers[found],
    };
  }
}
