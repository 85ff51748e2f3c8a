/** Generated programs, as data. What one does depends on no timing, so two executions can be compared exactly. */
import { oneOf, type Draw } from "../../../packages/server/src/torture/effects/order-plan.ts";
import { randomOf } from "../../../packages/server/src/torture/random.ts";

/** What the provider does with a payment. See `Bank.charge`. */
export type Conduct =
  | "works"
  | "declines"
  | "throws"
  | "throws a code"
  | "is busy once"
  | "loses a response"
  | "never responds"
  | "acts late"
  | "hangs"
  | "acts and hangs"
  | "snoozes"
  | "outlasts a throw";

export interface Payment {
  readonly id: string;
  readonly conduct: Conduct;
  readonly via: "step" | "call";
  readonly undo: "none" | "code" | "call" | "fails";
  readonly maxAttempts: number;
  /** Otherwise the provider applies every request. */
  readonly takesKey: boolean;
  /** The payments that must have begun before the provider answers. */
  readonly waitsFor?: readonly string[];
  /** Its run or job is cancelled when it has begun. */
  readonly isCancelled?: boolean;
  /** Its branch reaches it only after the function has thrown. */
  readonly followsThrow?: boolean;
}

export type Statement =
  | { readonly kind: "pay"; readonly payment: Payment }
  | { readonly kind: "race"; readonly winner: Payment; readonly loser: Payment }
  /** Ends its function: the first payment fails while the branches are open. */
  | { readonly kind: "all"; readonly failing: Payment; readonly branches: readonly Payment[][] }
  | { readonly kind: "catch" | "child"; readonly id: string; readonly body: readonly Statement[] }
  | { readonly kind: "throw"; readonly error: "RangeError" | "SyntaxError" | "Error" }
  /** Waits until the workers, and perhaps the server, have been replaced. */
  | { readonly kind: "deployment" };

export type Kind = "function" | "graph" | "job" | "shared resource";

export type Form = "durable" | "pinned";

export interface Program {
  readonly id: string;
  readonly kind: Kind;
  /** Of a function. Absent: `workflow({ run })`. */
  readonly form?: Form | undefined;
  readonly body: readonly Statement[];
}

export interface Features {
  /** Repeated members are drawn more often. */
  readonly kinds: readonly [Kind, ...Kind[]];
  readonly hasCompensations: boolean;
  /** Also pins, and all that stories.ts uses. */
  readonly hasDurable?: true;
}

const FAULTS = [
  "declines",
  "throws",
  "throws a code",
  "is busy once",
  "loses a response",
  "never responds",
  "acts late",
] as const;
const STOPPED = ["hangs", "acts and hangs", "snoozes"] as const;

/** Enough for a worker to trust that their steps are short. */
const CROWD = 150;

export function generatePrograms(seed: number, count: number, features: Features): Program[] {
  const crowd = features.kinds.includes("function") ? CROWD : 0;
  return Array.from({ length: count + crowd }, (_, number) =>
    number < count
      ? generateProgram(seed, number, features)
      : { id: `p${number}`, kind: "shared resource", body: [] },
  );
}

function generateProgram(seed: number, number: number, features: Features): Program {
  const random = randomOf(seed, number);
  const draw: Draw = (count) => Math.floor(random() * count);
  const id = `p${number}`;
  const kind = oneOf(draw, features.kinds);
  const isFunction = kind === "function";
  let count = 0;
  const nextId = (): string => `${id}s${(count += 1)}`;
  const payment = (conduct: Conduct, more: Partial<Payment> = {}): Payment => {
    const via = isFunction ? oneOf(draw, ["step", "step", "call"]) : "call";
    const undo = oneOf(draw, ["none", "code", "code", "code", "call", "call", "call", "fails"]);
    return {
      ...{ id: nextId(), conduct, via, maxAttempts: 1 + draw(2), takesKey: draw(2) === 0 },
      undo: features.hasCompensations && kind !== "job" ? undo : "none",
      ...more,
    };
  };
  const pay = (): Statement => ({
    kind: "pay",
    payment:
      draw(8) === 0
        ? payment(oneOf(draw, STOPPED), { isCancelled: true })
        : payment(draw(3) === 0 ? oneOf(draw, FAULTS) : "works"),
  });
  const race = (): Statement => {
    const loser = payment(oneOf(draw, ["hangs", "acts and hangs"]));
    return { kind: "race", loser, winner: payment("works", { waitsFor: [loser.id] }) };
  };
  const all = (): Statement => {
    const open = [payment("outlasts a throw"), payment("outlasts a throw")];
    const failing = payment("declines", { waitsFor: open.map((one) => one.id) });
    const branches = open.map((one) => [one, payment("works", { followsThrow: true })]);
    return { kind: "all", failing, branches };
  };
  const statement = (depth: number): Statement => {
    const shape = depth > 1 ? 0 : draw(10);
    if (shape === 6 && isFunction) return race();
    if (shape === 7) return { kind: "child", id: nextId(), body: wholeBody(depth + 1) };
    if (shape < 8) return pay();
    const body = draw(3) === 0 ? statement(depth + 1) : pay();
    return { kind: "catch", id: nextId(), body: [body] };
  };
  const wholeBody = (depth: number): Statement[] => {
    const body = Array.from({ length: 1 + draw(depth === 0 ? 3 : 2) }, () => statement(depth));
    const end = isFunction ? draw(6) : 5;
    if (end === 0) body.push(all());
    if (end === 1)
      body.push({ kind: "throw", error: oneOf(draw, ["RangeError", "SyntaxError", "Error"]) });
    return body;
  };
  const body = kind === "job" ? [pay()] : wholeBody(0);
  body.splice(draw(body.length + 1), 0, { kind: "deployment" });
  const form = features.hasDurable && oneOf(draw, [undefined, "durable", "pinned"] as const);
  return { id, kind, form, body };
}

export function paymentsOf(body: readonly Statement[]): Payment[] {
  return body.flatMap((one) => {
    if ("payment" in one) return one.payment;
    if ("loser" in one) return [one.winner, one.loser];
    if ("failing" in one) return [one.failing, ...one.branches.flat()];
    return "body" in one ? paymentsOf(one.body) : [];
  });
}
