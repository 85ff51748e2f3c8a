/** The agent of a shop in many versions, a model that does what its user's words say, and the bank behind the refunds. */
import { toolStep } from "@baton/sdk/ai";
import { isStepCount, tool } from "ai";
import { z } from "zod";

import type { Asked, Item, Said } from "./providers.ts";

export type Draw = (count: number) => number;

export interface Payment {
  readonly order: string;
  readonly dollars: number;
  /** Of the model's call. */
  readonly n: number;
  readonly key: string;
}

export class Bank {
  readonly payments: Payment[] = [];
  /** After a payment was booked. It can throw, or kill the worker. */
  onPaid: () => void = () => undefined;

  /** @param key absent: it takes none */
  pay(call: Omit<Payment, "key">, key: string | undefined): string {
    if (!this.payments.some((one) => one.key === key))
      this.payments.push({ ...call, key: key ?? "" });
    this.onPaid();
    return `paid ${call.order}`;
  }
}

/** Each part of it can change in a deployment. Refunds of 80 dollars always need an approval. */
export function anAgent(draw: Draw, bank: Bank, isIdempotent: boolean) {
  const name = draw(4) === 0 ? "payBack" : "refund";
  const fields = {
    order: z.string(),
    n: z.number(),
    dollars: draw(3) === 0 ? z.coerce.number() : z.number(),
  };
  const [threshold, denied] = [[10, 50, 79][draw(3)] ?? 0, draw(4) === 0 ? 30 : 0];
  const refund = tool({
    description: `Refunds, version ${draw(2)}.`,
    inputSchema: z.object(draw(4) === 0 ? { ...fields, reason: z.string() } : fields),
    execute: ({ order, dollars, n }) =>
      bank.pay({ order, dollars, n }, isIdempotent ? toolStep().idempotencyKey : undefined),
  });
  const look = tool({
    inputSchema: z.object({ n: z.number() }),
    execute: ({ n }) =>
      n % 5 === 0 ? Promise.reject(new RangeError("no such order")) : { item: "lamp", n },
  });
  const rule = ({ dollars }: { dollars: number }) =>
    dollars === denied
      ? ("denied" as const)
      : dollars > threshold
        ? ("user-approval" as const)
        : undefined;
  return {
    instructions: `You run a shop, version ${draw(2)}.`,
    tools: {
      [name]: refund,
      look,
      paint: tool({ inputSchema: z.object({ n: z.number() }), outputSchema: z.string() }),
    },
    toolApproval: ({ toolCall }: { toolCall: { toolName: string; input: unknown } }) =>
      toolCall.toolName === name ? rule(Object(toolCall.input)) : undefined,
    stopWhen: isStepCount([1, 2, 9, 9][draw(4)] ?? 0),
    providerOptions: { openai: { store: false } },
    steps: { [name]: { idempotent: isIdempotent }, look: { readOnly: true } },
  };
}

/** Words such as `refund:A1:80`, `sloppy:A1:80` (first as text), `look`, `paint` (in the page) and `guess` (no such tool). */
export function aQuestion(draw: Draw): string {
  const refund = () =>
    `${draw(4) === 0 ? "sloppy" : "refund"}:A${draw(4)}:${[5, 30, 60, 80][draw(4)]}`;
  const wishes = Array.from(
    { length: draw(4) },
    () => ["look", "paint", "guess"][draw(7)] ?? refund(),
  );
  return ["Please", ...wishes].join(" ");
}

export function callsIn(items: readonly Item[]) {
  return items.flatMap((call, index) => {
    if (call.kind !== "call") return [];
    const result = items.slice(index).find((one) => one.kind === "result" && one.id === call.id);
    return { ...call, index, result: result?.kind === "result" ? result.text : "" };
  });
}

export const IS_PAID = /^paid|may have taken effect/;

/** It refunds an order unless its prompt says that this may have happened. @param next numbers the calls */
export function shopScript({ items, tools }: Asked, next: () => number, idsRepeat: boolean): Said {
  const start = items.findLastIndex(({ kind }) => kind === "user");
  const question = items[start]?.kind === "user" ? items[start].text : "";
  const made = callsIn(items);
  const name = "payBack" in tools ? "payBack" : "refund";
  const seen = new Set<string>();
  const wanted = question
    .split(" ")
    .slice(1)
    .flatMap((word) => {
      const [wish = "", order = wish, dollars] = word.split(":");
      const earlier = made.filter((call) => (call.input["order"] ?? call.name) === order);
      const now = earlier.filter(({ index }) => index > start);
      if (seen.has(order) || !seen.add(order)) return [];
      if (dollars === undefined) return now.length > 0 ? [] : { name: wish, input: {} };
      const mayRetry = now.length < 2 && now.every(({ result }) => /invalid|changed/i.test(result));
      if (earlier.some(({ result }) => IS_PAID.test(result)) || !mayRetry) return [];
      const reason = tools[name]?.includes("reason") === true ? { reason: "broken" } : {};
      return {
        name,
        input: {
          order,
          dollars: wish === "sloppy" && now.length === 0 ? dollars : Number(dollars),
          ...reason,
        },
      };
    });
  const calls = wanted.map((call, index) => {
    const n = next();
    return { ...call, id: `call_${idsRepeat ? index : n}`, input: { ...call.input, n } };
  });
  return { text: calls.length > 0 ? "One moment please." : `That is all for ${question}`, calls };
}
