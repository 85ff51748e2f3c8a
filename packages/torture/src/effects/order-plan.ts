/** Generated durable functions as data, and edits of their code. */

/** An integer in [0, count). Smaller draws give simpler plans. */
export type Draw = (count: number) => number;

export interface Payment {
  readonly kind: "pay";
  /** What the bank calls it. It survives a rename. */
  readonly id: string;
  readonly name: string;
  readonly via: "step" | "call";
  /** `known key`: it refunds a charge that the bank has booked, and cannot block a late one. */
  readonly undo: "none" | "result" | "key" | "known key" | "call";
  readonly isIdempotent?: boolean;
  /** What happens while the bank has an outage. */
  readonly fault: "none" | "declined" | "lost" | "unstorable" | "late" | "refund_fails";
}

const FORMS = ["bare", "function", "nested"] as const;
export type Form = (typeof FORMS)[number];

export type Statement =
  | Payment
  | {
      readonly kind: "sleep" | "signal" | "approval" | "bids" | "send" | "ask";
      readonly id: string;
    }
  /** Against a timer. Without a payment, it races for a signal. */
  | { readonly kind: "race"; readonly id: string; readonly form: Form; readonly pay?: Payment }
  | { readonly kind: "all" | "settled"; readonly id: string; readonly branches: readonly Block[] }
  | { readonly kind: "catch" | "lock" | "child"; readonly id: string; readonly body: Block }
  /** Only edits add these. */
  | { readonly kind: "note" | "patch" | "check" | "return"; readonly id: string };

export type Block = readonly Statement[];

export interface OrderPlan {
  /** It replies to its signals, and has other runs pay. */
  readonly hasMessages?: boolean;
  /** `continueAsNew` leads from each to the next. */
  readonly generations: readonly Block[];
  readonly renamed?: Readonly<Record<string, string>>;
  readonly removed?: readonly string[];
}

export function oneOf<const Item>(draw: Draw, items: readonly [Item, ...Item[]]): Item {
  return items[draw(items.length)] ?? items[0];
}

export function generatePlan(draw: Draw, hasMessages: boolean = false): OrderPlan {
  let count = 0;
  const nextId = (): string => `s${(count += 1)}`;
  const payment = (id: string): Payment => {
    const via = oneOf(draw, ["step", "step", "call"]);
    const undo = oneOf(draw, ["none", "result", "result", "key", "call"]);
    const fault =
      draw(3) < 2
        ? "none"
        : oneOf(draw, ["declined", "lost", "unstorable", "late", "refund_fails"]);
    return {
      ...{ kind: "pay", id, name: id, via, undo, fault },
      ...(undo !== "none" && draw(2) === 1 && { isIdempotent: true }),
      ...(undo === "key" &&
        draw(3) === 2 && { undo: "known key", fault: draw(2) === 0 ? "late" : fault }),
    };
  };
  const block = (depth: number): Block =>
    Array.from({ length: 1 + draw(depth === 0 ? 4 : 2) }, () => statement(depth + 1));
  const statement = (depth: number): Statement => {
    const id = nextId();
    const shape = draw(depth > 2 ? 7 : 10);
    if (shape === 3 && hasMessages) return { kind: oneOf(draw, ["send", "ask"]), id };
    if (shape < 4) return payment(id);
    if (shape === 4) return { kind: oneOf(draw, ["sleep", "signal", "approval", "bids"]), id };
    if (shape === 5) return { kind: "race", id, form: oneOf(draw, FORMS) };
    if (shape === 6) return { kind: "race", id, form: oneOf(draw, FORMS), pay: payment(nextId()) };
    if (shape > 7) return { kind: oneOf(draw, ["lock", "catch", "child"]), id, body: block(depth) };
    const kind = oneOf(draw, ["all", "all", "settled"]);
    return { kind, id, branches: [block(depth), block(depth)] };
  };
  return {
    hasMessages,
    generations: draw(5) < 4 ? [block(0)] : [block(0), block(0)],
  };
}

/** A run pauses for these, once it has a record of the payment. */
export const UNDECLARED_EDITS = ["note", "check", "sleep", "rename", "return"] as const;
/** A run must go on with these. */
export const DECLARED_EDITS = ["patch", "declared rename", "declared removal"] as const;
export type Edit = (typeof UNDECLARED_EDITS | typeof DECLARED_EDITS)[number];

/** Renames or removes a payment, or adds a statement before it. */
export function edited(plan: OrderPlan, edit: Edit, paymentId: string): OrderPlan {
  const name = `${paymentId} renamed`;
  const removed: string[] = [];
  const change = (block: Block): Block =>
    block.flatMap((one): Block => {
      if ("branches" in one) return [{ ...one, branches: one.branches.map(change) }];
      if ("body" in one && one.kind !== "child") return [{ ...one, body: change(one.body) }];
      if (one.kind !== "pay" || one.id !== paymentId) return [one];
      if (edit === "rename" || edit === "declared rename") return [{ ...one, name }];
      if (edit !== "declared removal") return [{ kind: edit, id: `added ${edit}` }, one];
      if (one.undo !== "none" || one.fault !== "none") return [one];
      removed.push(paymentId);
      return [];
    });
  const renamed = edit === "declared rename" ? { [paymentId]: name } : {};
  return { ...plan, generations: plan.generations.map(change), renamed, removed };
}
