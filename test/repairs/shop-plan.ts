/** Generated code of a shop, as data that both languages interpret, and the deployments that change it. */
import { oneOf, type Draw } from "../../packages/torture/src/effects/order-plan.ts";
import { PAYEES, type Request } from "./business.ts";

export interface Act extends Pick<Request, "verb" | "what"> {
  readonly kind: "act";
  readonly name: string;
  /** With false, its service has no keys. */
  readonly idempotent: boolean | undefined;
  readonly isCompensated?: boolean;
  /** The function catches its failure. */
  readonly isOptional?: boolean;
  /** Its failure is thrown only after a slower branch has ended. */
  readonly hasSibling?: boolean;
}

export type Statement =
  | Act
  | { readonly kind: "sleep"; readonly name: string }
  | { readonly kind: "each"; readonly list: Act; readonly pay: Act; readonly isNamed: boolean }
  | { readonly kind: "catch" | "finally"; readonly body: readonly Statement[]; readonly act: Act };

export interface ShopPlan {
  readonly body: readonly Statement[];
  readonly wanted: readonly string[];
  readonly version: string;
  /** What a deployment has done to the code. */
  readonly newNames: Readonly<Record<string, string>>;
  readonly dropsDeposit?: boolean;
  /** What it has declared. */
  readonly renamed?: Readonly<Record<string, string>>;
  readonly removed?: readonly string[];
}

export function generateShop(draw: Draw): ShopPlan {
  const wanted: string[] = [];
  const act = (name: string, more: Partial<Act> = {}): Act => {
    const idempotent = oneOf(draw, more.verb ? [true, undefined] : [true, true, false, undefined]);
    return { kind: "act", name, verb: "take", what: name, idempotent, ...more };
  };
  const needed = (name: string, more?: Partial<Act>): Act => (wanted.push(name), act(name, more));
  const maybe = (make: () => Statement): Statement[] => (draw(2) === 1 ? [make()] : []);
  const payAll = (): Statement => {
    wanted.push(...PAYEES);
    const form = oneOf(draw, ["named", "named", "numbered", "numbered", "claimed"]);
    const list = act("list unpaid", { verb: "list", isCompensated: form === "claimed" });
    return { kind: "each", list, pay: act("pay"), isNamed: form === "named" };
  };
  let body: Statement[] = [
    ...maybe(() => needed("pack", { isCompensated: true })),
    ...maybe(() => act("coupon", { isOptional: true })),
    ...maybe(() => ({ kind: "sleep", name: "rest" })),
    ...maybe(() => needed("wire")),
    ...maybe(payAll),
    needed("ship", { hasSibling: draw(3) === 2 }),
  ];
  if (draw(3) === 2) {
    const unlock = act("unlock", { verb: "release", what: "lock" });
    body = [{ kind: "finally", body: [needed("lock"), ...body], act: unlock }];
  }
  const refund = oneOf(draw, ["never", "in catch", "as compensation"]);
  if (refund === "in catch")
    body = [{ kind: "catch", body, act: act("refund", { verb: "release", what: "charge" }) }];
  body = [
    ...maybe(() => needed("reserve", { isCompensated: true })),
    ...(draw(4) === 3
      ? [act("charge", { what: "deposit" }), { kind: "sleep", name: "wait" } as const]
      : []),
    needed("charge", { isCompensated: refund === "as compensation" }),
    ...body,
    ...maybe(() => needed("mail")),
  ];
  return { body, wanted, version: "1", newNames: {} };
}

export function withRenames(draw: Draw, plan: ShopPlan): ShopPlan {
  const names = ["reserve", "pack", "wire", "ship"].filter(() => draw(2) === 1);
  const newNames = Object.fromEntries(names.map((name) => [name, `new ${name}`]));
  const version = oneOf(draw, ["2", "2", plan.version]);
  return { ...plan, newNames, version, renamed: draw(3) === 2 ? newNames : {} };
}

export function withoutDeposit(plan: ShopPlan): ShopPlan {
  if (!plan.body.some((one) => one.kind === "act" && one.what === "deposit")) return plan;
  return { ...plan, version: "3", dropsDeposit: true, removed: ["charge"] };
}
