/** Pauses as text, and as JSON. */
import type { PausableKind, Pause } from "@baton/sdk";
import { Argument } from "commander";

import { hintText } from "./hint-text.ts";
import type { Column } from "./table.ts";
import { printable } from "./terminal.ts";
import { agoText } from "./time-text.ts";

const KINDS = [
  "queue",
  "task",
  "worker",
  "workflow",
  "run",
  "schedule",
  "namespace",
  "key",
] as const satisfies readonly PausableKind[];

export function kindArgument(): Argument {
  return new Argument("<kind>", "what it is").choices(KINDS);
}

export function pausedText({ kind, name, until }: Pause, namespace: string): string {
  const end = until === undefined ? "" : ` until ${until.toISOString()} (${agoText(until)})`;
  return `The ${kind} ${printable(name)} is paused${end}. Resume it: ${hintText({ name: `resume ${kind}`, operands: [name] }, { namespace })}`;
}

export const PAUSE_COLUMNS: readonly Column<Pause>[] = [
  { head: "PAUSED", cell: ({ kind }) => kind, style: () => "yellow" },
  { head: "NAME", cell: ({ name }) => name },
  { head: "SINCE", cell: ({ at }) => agoText(at) },
  { head: "UNTIL", cell: ({ until }) => (until === undefined ? "resumed" : agoText(until)) },
  { head: "BY", cell: ({ by }) => by },
  { head: "REASON", cell: ({ reason }) => reason ?? "", isElastic: true },
];
