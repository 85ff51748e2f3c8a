/**
 * Locales and time zones for scripts. QuickJS has no `Intl`, and its `toLocale…` methods ignore their arguments, so the sandbox
 * asks this thread's `Intl`. Only JSON text crosses the border, and only the methods that are listed here can be called.
 */

const CLASS_METHODS: Readonly<Record<string, readonly string[]>> = {
  Collator: ["compare"],
  DateTimeFormat: ["format", "formatToParts", "formatRange"],
  ListFormat: ["format", "formatToParts"],
  NumberFormat: ["format", "formatToParts", "formatRange"],
  PluralRules: ["select"],
  RelativeTimeFormat: ["format", "formatToParts"],
};
const VALUE_METHOD = /^(?:toLocale(?:(?:Date|Time)?String|(?:Lower|Upper)Case)|localeCompare)$/;
/** The same on every worker. */
const DEFAULT_LOCALE = "en-US";

/** Runs in the sandbox, where the global `callLocale` is {@link callLocale}. A method without a locale or options stays as it is. */
export const LOCALE_PRELUDE = `
((callHost) => {
  delete globalThis.callLocale;
  const { parse, stringify } = JSON;
  const tagged = (value) => {
    if (value instanceof Date) return ["date", String(value.getTime())];
    if (typeof value === "number" || typeof value === "bigint") return [typeof value, String(value)];
    return value === undefined ? [] : ["json", value];
  };
  const call = (...parts) => parse(callHost(stringify(parts.map(tagged))));
  const define = (target, name, value) =>
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  const forward = (type, name, valueCount) => {
    const own = type.prototype[name];
    define(type.prototype, name, function (...given) {
      const [locales, options] = given.slice(valueCount);
      if (locales === undefined && options === undefined) return own.apply(this, given);
      const value = type === Date ? this : this.valueOf();
      return call("", name, locales, options, value, ...given.slice(0, valueCount));
    });
  };
  for (const type of [Number, BigInt, Date]) forward(type, "toLocaleString", 0);
  for (const name of ["toLocaleDateString", "toLocaleTimeString"]) forward(Date, name, 0);
  for (const name of ["toLocaleLowerCase", "toLocaleUpperCase"]) forward(String, name, 0);
  forward(String, "localeCompare", 1);
  for (const prototype of [Array.prototype, Object.getPrototypeOf(Int8Array.prototype)]) {
    define(prototype, "toLocaleString", function (...given) {
      return Array.from(this, (item) => item?.toLocaleString(...given) ?? "").join(",");
    });
  }
  const intl = {};
  for (const [kind, methods] of Object.entries(${JSON.stringify(CLASS_METHODS)})) {
    intl[kind] = function (locales, options) {
      const made = Object.create(intl[kind].prototype);
      for (const name of [...methods, "resolvedOptions"])
        define(made, name, (...values) => call(kind, name, locales, options, ...values.slice(0, 2)));
      return made;
    };
  }
  define(globalThis, "Intl", intl);
})(callLocale);`;

/**
 * @param text the class of `Intl` or "" for a method of a value, the method, the locales, the options, and the values
 * @returns JSON text
 * @throws RangeError for an unknown locale, time zone or option, which the script gets
 */
export function callLocale(text: string): string {
  const [kind, method, given, options, ...values] = listOf(JSON.parse(text)).map(untagged);
  const locales = localesOf(given);
  const name = String(method);
  if (kind === "" && VALUE_METHOD.test(name)) {
    const [value, ...others] = values;
    return invoke(value, name, [...others, locales, options]);
  }
  const methods = Object.entries(CLASS_METHODS).find(([one]) => one === kind)?.[1];
  const type: unknown = Reflect.get(Intl, String(kind));
  if (typeof type !== "function" || !methods || ![...methods, "resolvedOptions"].includes(name))
    throw new TypeError(`Scripts cannot call ${name}.`);
  return invoke(Reflect.construct(type, [locales, options]), name, values);
}

function invoke(target: unknown, name: string, values: readonly unknown[]): string {
  const method: unknown = Reflect.get(new Object(target), name);
  if (typeof method !== "function") throw new TypeError(`This value has no method ${name}.`);
  return JSON.stringify(Reflect.apply(method, target, values));
}

/** `Intl` would take its default in place of a locale that it does not know. */
function localesOf(given: unknown): readonly string[] {
  const names = (given === undefined ? [] : [given].flat()).map(String);
  if (names.length === 0) return [DEFAULT_LOCALE];
  if (Intl.DateTimeFormat.supportedLocalesOf(names).length > 0) return names;
  throw new RangeError(`Unknown locale: ${names.join(", ")}`);
}

function untagged(part: unknown): unknown {
  const [tag, value] = listOf(part);
  if (tag === "date") return new Date(Number(value));
  if (tag === "bigint") return BigInt(String(value));
  return tag === "number" ? Number(value) : value;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
