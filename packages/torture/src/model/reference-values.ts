/** Templates and conditions for the reference interpreter: only the forms that `generate-workflow.ts` writes. */

export type Scope = Readonly<Record<string, unknown>>;

/** A template or condition that cannot be evaluated. */
export class Invalid extends Error {}

const REFERENCE = /\$\{([\w.]+)\}/g;

function lookUp(path: string, scope: Scope): unknown {
  let value: unknown = scope;
  for (const key of path.split(".")) {
    if (value === null || value === undefined) return value;
    value = typeof value === "object" ? Reflect.get(value, key) : null;
  }
  return value;
}

export function fill(template: unknown, scope: Scope): unknown {
  if (Array.isArray(template)) return template.map((item) => fill(item, scope) ?? null);
  if (typeof template === "object" && template !== null) {
    const members = Object.entries(template).map(([name, item]) => [name, fill(item, scope)]);
    return Object.fromEntries(members.filter(([, value]) => value !== undefined));
  }
  if (typeof template !== "string") return template;
  const [, whole] = /^\$\{([\w.]+)\}$/.exec(template) ?? [];
  if (whole !== undefined) return lookUp(whole, scope);
  return template.replaceAll(REFERENCE, (_all, path: string) => asText(lookUp(path, scope)));
}

export function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}

/** @param condition `path == JSON`, `path != JSON` or `path < JSON` */
export function isTrue(condition: string, scope: Scope): boolean {
  const [path = "", operator, text = ""] = condition.split(" ");
  const left = lookUp(path, scope) ?? null;
  const right: unknown = JSON.parse(text);
  if (operator !== "<") return (left === right) === (operator === "==");
  if (typeof left !== "number" || typeof right !== "number") throw new Invalid();
  return left < right;
}

/** The names that templates and conditions anywhere in a value begin with. */
export function namesIn(value: unknown): readonly string[] {
  const found = JSON.stringify(value).matchAll(/(?:\$\{|"if":"|"while":")(\w+)/g);
  return [...found].map(([, name = ""]) => name);
}
