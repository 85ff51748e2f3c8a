/** Interprets a shop's plan, as test/conformance/shop_function.py does. */
import { Fatal, StepFailed, type WorkflowContext } from "@baton/sdk";

import type { Request, Response } from "./business.ts";
import type { Act, ShopPlan, Statement } from "./shop-plan.ts";

export interface Network {
  delay(): Promise<void>;
  /** It takes effect at once, and its response takes time. */
  request(request: Request): Promise<Response>;
}

export function runShop(ctx: WorkflowContext, plan: ShopPlan, network: Network): Promise<void> {
  const send = async (request: Request) => {
    await network.delay();
    const { fault, value } = await network.request(request);
    if (fault !== undefined) throw fault === "refused" ? new Fatal(fault) : new Error(fault);
    return value;
  };
  const act = ({ name, verb, what, idempotent, isCompensated }: Act) =>
    ctx.step(
      plan.newNames[name] ?? name,
      (step) => send({ verb, what, reference: step.idempotencyKey, isKeyed: idempotent !== false }),
      {
        ...{ idempotent, maxAttempts: 1 },
        compensate: isCompensated
          ? (_, step) =>
              send({ verb: "release", what, reference: step.idempotencyKey, isKeyed: true })
          : undefined,
      },
    );
  const runAll = async (block: readonly Statement[]) => {
    for (const one of block) await run(one);
  };
  const run = async (one: Statement): Promise<unknown> => {
    switch (one.kind) {
      case "act":
        if (one.what === "deposit" && plan.dropsDeposit) return undefined;
        if (one.hasSibling) {
          const both = [act(one), ctx.sleep("sibling", 300)];
          await Promise.allSettled(both);
          return Promise.all(both);
        }
        return act(one).catch((error: unknown) => {
          if (!one.isOptional || !(error instanceof StepFailed)) throw error;
        });
      case "sleep":
        return ctx.sleep(one.name, 100);
      case "each":
        for (const what of (await act(one.list)) as string[])
          await act({ ...one.pay, what, name: one.isNamed ? `pay ${what}` : "pay" });
        return undefined;
      case "catch":
        return runAll(one.body).catch(async (error: unknown) => {
          if (error instanceof StepFailed) await act(one.act);
          throw error;
        });
      case "finally":
        try {
          return await runAll(one.body);
        } finally {
          await ctx.cleanup(() => act(one.act));
        }
    }
  };
  return runAll(plan.body);
}
