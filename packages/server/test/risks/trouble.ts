/** A way to cause a risk, and the fixtures that several of them share. */

import { task, OUTBOX_SQL, type Risk } from "@baton/sdk";

import type { Place } from "./a-place.ts";

/** Fields of the subject, and what a person does before its command, or in place of one. */
export type Caused = Partial<Risk["subjects"][number]> & { readonly fix?: () => unknown };

export interface Trouble {
  /** Of all repairs that Baton prints for it. */
  readonly commands: readonly string[];
  readonly cause: (place: Place) => Promise<Caused>;
}

/** Looks like a flag, and has what shells split or expand. */
export const ODD = `-it's "$HOME" {a,b}`;
/** The same within the rules for names. */
export const ODD_NAME = "Ada's $HOME task";
export const RARELY = { cron: "0 4 29 2 *" };

export const aTask = (name: string, options: object = {}) =>
  task({ name, ...options, run: (_input: unknown) => null });
export const trouble = (commands: readonly string[], cause: Trouble["cause"]): Trouble => ({
  commands,
  cause,
});

export async function anEntry({ query, namespace }: Place, isTaken: boolean): Promise<string> {
  await query("update baton.outbox_setting set is_on = $1", isTaken);
  await query(OUTBOX_SQL);
  const { rows } = await query(
    "select baton_outbox.enqueue('job', 'idle', '1'::text, '{}', $1) as id",
    namespace,
  );
  return String(rows[0].id);
}
