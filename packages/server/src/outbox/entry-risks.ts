import { outdatedWarning } from "@baton/sdk/internal";

import type { RiskSource } from "../engine/risks/dispatch/risk-reader.ts";
import type { SuggestedCommand } from "../engine/risks/domain/risk-list.ts";
import { poolOf } from "./store/outbox.ts";
import { entriesStuck, outboxIsReadable } from "./store/stuck-entry.ts";
import { outboxProblem } from "../db/application/outbox-proof.ts";

export const ENTRY_RISKS: RiskSource = {
  kinds: ["outbox_waiting", "outbox_set_aside"],
  find: async (db, query) => {
    const entries = (await outboxIsReadable(db)) ? await entriesStuck(db, query) : [];
    return entries.map(({ isAside, named, code, error, ...row }) => ({
      kind: isAside ? "outbox_set_aside" : "outbox_waiting",
      ...row,
      name: `${row.id} (${code ?? "not taken"}${row.namespace === null ? `, namespace ${named}` : ""})`,
      detail: error ?? undefined,
      repairs: isAside ? repairsOf(row.id) : [],
    }));
  },
};

/** An outbox that the server may not use. It is a risk of its own, because its entries cannot even be counted. */
export const CLOSED_RISK: RiskSource = {
  kinds: ["outbox_closed"],
  find: async (db) => {
    const message = await outboxProblem(db);
    return message
      ? [{ kind: "outbox_closed", namespace: null, name: "baton_outbox", message }]
      : [];
  },
};

/** An outbox with outdated SQL functions. Its entries are delivered, so nothing else shows that it writes some of them wrongly. */
export const OUTDATED_RISK: RiskSource = {
  kinds: ["outbox_outdated"],
  find: async (db) => {
    const message = await outdatedWarning(poolOf(db));
    return message
      ? [{ kind: "outbox_outdated", namespace: null, name: "baton_outbox", message }]
      : [];
  },
};

function repairsOf(id: string): readonly SuggestedCommand[] {
  const entry = { operands: [id], isGlobal: true } as const;
  return [
    { summary: "Once the cause is fixed, submit it again", name: "outbox retry", ...entry },
    { summary: "Give it up", name: "outbox discard", ...entry },
  ];
}
