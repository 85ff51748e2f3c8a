/** How a declaration differs from what is stored, and who may see that. */
import { cutText } from "../../../base/cut-text.ts";
import { isJsonObject, isSameJson, readJson } from "../../../base/json/exact-json.ts";
import { show } from "../../../base/names.ts";
import { isPermitted, type Caller } from "../../../base/scope.ts";
import {
  NEEDS,
  targetText,
  type Declaration,
  type DeclaredKind,
} from "../../../engine/deployments/domain/manifest.ts";
import type { ChangeView } from "./deployment-view.ts";

const FIELDS_MAX = 20;
const DEPTH_MAX = 8;
const TEXT_CHARACTERS_MAX = 200;

const PAYLOAD_PATHS: Partial<Record<DeclaredKind, readonly string[]>> = {
  subscription: ["input"],
  schedule: ["job.input", "origin"],
};

export type Subject = Pick<Declaration, "kind" | "name" | "target" | "event">;

export interface Difference extends Subject {
  readonly action: ChangeView["action"];
  readonly fields: ChangeView["fields"];
  /** Of what is stored. Absent: it was made by hand, or its kind has no owner. */
  readonly source?: string | undefined;
}

export function mayRead(caller: Caller, kind: DeclaredKind): boolean {
  return isPermitted(caller, NEEDS[kind].read);
}

export function titleOf({ kind, name, target, event }: Subject): string {
  if (kind !== "subscription") return `${kind} ${show(name)}`;
  return `subscription of the ${targetText(target)}${event === undefined ? "" : ` to ${show(event)}`}`;
}

/** @returns undefined if there is none */
export function differenceOf(
  subject: Subject & Pick<Difference, "source">,
  before: object | undefined,
  after: object | undefined,
): Difference | undefined {
  const { kind, name, target, event, source } = subject;
  const [old, now] = [before, after].map((one) =>
    readJson(JSON.stringify({ ...one, name: undefined })),
  );
  const fields = fieldsOf([], old, now, PAYLOAD_PATHS[kind] ?? []);
  const action = before === undefined ? "added" : after === undefined ? "removed" : "changed";
  return action === "changed" && fields.length === 0
    ? undefined
    : { kind, name, target, event, source, action, fields };
}

/** @param payloads stay whole, because the names of their members are data too */
function fieldsOf(
  names: readonly string[],
  before: unknown,
  after: unknown,
  payloads: readonly string[],
): ChangeView["fields"] {
  if (isSameJson(before, after)) return [];
  const path = names.join(".");
  const [old = {}, now = {}] = [before, after];
  if (
    isJsonObject(old) &&
    isJsonObject(now) &&
    names.length < DEPTH_MAX &&
    !payloads.includes(path)
  ) {
    const [left, right] = [new Map(Object.entries(old)), new Map(Object.entries(now))];
    const members = [...new Set([...left.keys(), ...right.keys()])];
    if (members.length > 0)
      return members.flatMap((name) =>
        fieldsOf([...names, name], left.get(name), right.get(name), payloads),
      );
  }
  return [{ path: cut(path), before: textOf(before), after: textOf(after) }];
}

function textOf(value: unknown): string | undefined {
  return value === undefined ? undefined : cut(JSON.stringify(value));
}

function cut(text: string): string {
  return text.length > TEXT_CHARACTERS_MAX ? `${cutText(text, TEXT_CHARACTERS_MAX - 1)}…` : text;
}

export function changeView(difference: Difference): ChangeView {
  const { action, kind, name, fields } = difference;
  return {
    action,
    kind,
    name,
    title: titleOf(difference),
    fields: fields.slice(0, FIELDS_MAX),
    fieldCount: fields.length,
  };
}

export const CHANGE_PAYLOADS = {
  fields: (
    fields: ChangeView["fields"],
    _caller: Caller,
    { kind }: ChangeView,
  ): ChangeView["fields"] =>
    fields.map((one) =>
      PAYLOAD_PATHS[kind]?.includes(one.path) === true
        ? { path: one.path, before: one.before && "(hidden)", after: one.after && "(hidden)" }
        : one,
    ),
};
