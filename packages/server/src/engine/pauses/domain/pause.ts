/** What an operator can pause. A paused resource starts no new work, and its running work continues. */
import { Type } from "typebox";

import type { CommandLine } from "../../../base/shell/command-line.ts";
import { instant, optional, resource, type View, withDefault } from "../../../base/schema.ts";

export const PAUSABLE_KINDS = [
  "namespace",
  "queue",
  "task",
  "workflow",
  "run",
  "schedule",
  "worker",
  "key",
] as const;
export type PausableKind = (typeof PAUSABLE_KINDS)[number];

/** The `by` of a run that has paused itself, because the code does not fit its history, or to ask about a step after a repair. */
export const PAUSED_BY_BATON = "baton";

export const PauseSchema = resource(
  {
    kind: Type.Enum(PAUSABLE_KINDS, { type: "string" }),
    name: Type.String({
      description:
        "Resource name, run id, worker id or name, or `<limit>=<value>` for a limit key.",
    }),
    at: instant(),
    by: Type.String({ description: "Who paused it; empty if unknown." }),
    reason: optional(Type.String()),
    until: optional(instant("When it resumes automatically.")),
    thenStops: withDefault(
      Type.Boolean({
        description: "Workers only: the worker exits after its running jobs finish.",
      }),
      false,
    ),
  },
  { $id: "Pause", description: "A paused resource. It starts no new work until it is resumed." },
);
export type Pause = View<typeof PauseSchema>;
export type Pausable = Pick<Pause, "kind" | "name">;
export type PauseRequest = Pick<Pause, "reason" | "until" | "thenStops">;

/** The limit and the value in the name of a paused key. Names of limits have no equals sign. */
export function splitKeyName(name: string): { readonly limit: string; readonly value: string } {
  const at = name.indexOf("=");
  return at === -1
    ? { limit: name, value: "" }
    : { limit: name.slice(0, at), value: name.slice(at + 1) };
}

export function resumeCommand({ kind, name }: Pausable): CommandLine {
  return { name: `resume ${kind}`, operands: kind === "namespace" ? [] : [name] };
}
