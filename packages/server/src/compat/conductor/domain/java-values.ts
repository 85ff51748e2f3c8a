/** JSON values as Java writes them, where users of Conductor see that. */
import { isJsonObject, readNumber } from "../../../base/json/exact-json.ts";

/** A double: `6.0`, `1.5E10`. Typed clients tell it from an integer. */
export function javaDouble(value: number): unknown {
  if (!Number.isFinite(value)) return String(value);
  const isPlain = value === 0 || (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7);
  const [digits = "", exponent] = (isPlain ? String(value) : value.toExponential()).split("e");
  const fraction = digits.includes(".") ? "" : ".0";
  return readNumber(`${digits}${fraction}${isPlain ? "" : `E${Number(exponent)}`}`);
}

/** A value as a text: `[1, 2]`, `{a=1}`. */
export function javaText(value: unknown): string {
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return `[${value.map(javaText).join(", ")}]`;
  if (!isJsonObject(value)) return JSON.stringify(value ?? null);
  const members = Object.entries(value).map(([name, member]) => `${name}=${javaText(member)}`);
  return `{${members.join(", ")}}`;
}
