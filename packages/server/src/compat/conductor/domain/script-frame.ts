/**
 * The code of the `script` job that runs a script of Conductor. Its input is `{ code, data }`.
 *
 * In Conductor, `$` and all that it holds are Java maps and lists, and scripts call their methods. A method exists here only if the
 * script calls it, so that a missing member such as `$.item.size` stays undefined.
 */
export const SCRIPT_FRAME = String.raw`
(({ code, data }) => {
  const isNested = (value) => typeof value === "object" && value !== null;
  const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);
  const ofLists = {
    size() { return this.length; },
    isEmpty() { return this.length === 0; },
    get(index) {
      if (index in this) return this[index];
      throw new RangeError("The list has no index " + index);
    },
    getFirst() { return this[0]; },
    getLast() { return this[this.length - 1]; },
    set(index, item) { return this.splice(index, 1, item)[0]; },
    add(...given) { this.splice(given.length > 1 ? given[0] : this.length, 0, given.pop()); return true; },
    addAll(items) { for (const item of [...items]) this.push(item); return true; },
    remove(what) {
      if (typeof what === "number") return this.splice(what, 1)[0];
      const index = this.findIndex((item) => same(item, what));
      return index >= 0 && this.splice(index, 1).length > 0;
    },
    clear() { this.length = 0; },
    contains(item) { return this.some((one) => same(one, item)); },
    containsAll(items) { return items.every((item) => ofLists.contains.call(this, item)); },
    subList(from, to) { return this.slice(from, to); },
    toArray() { return [...this]; },
    equals(other) { return same(this, other); },
    iterator() {
      let index = 0;
      return { hasNext: () => index < this.length, next: () => this[index++] };
    },
  };
  const ofMaps = {
    size() { return Object.keys(this).length; },
    isEmpty() { return Object.keys(this).length === 0; },
    get(key) { return Object.hasOwn(this, key) ? this[key] : null; },
    getOrDefault(key, other) { return Object.hasOwn(this, key) ? this[key] : other; },
    containsKey(key) { return Object.hasOwn(this, key); },
    containsValue(value) { return Object.values(this).some((one) => same(one, value)); },
    put(key, value) { const old = ofMaps.get.call(this, key); this[key] = value; return old; },
    putAll(other) { Object.assign(this, other); },
    remove(key) { const old = ofMaps.get.call(this, key); delete this[key]; return old; },
    keySet() { return Object.keys(this); },
    values() { return Object.values(this); },
    entrySet() {
      return Object.entries(this).map(([key, value]) => ({ getKey: () => key, getValue: () => value }));
    },
    forEach(visit) { for (const [key, value] of Object.entries(this)) visit(key, value); },
    equals: ofLists.equals,
  };
  const called = new Set(Array.from(code.matchAll(/\.\s*(\w+)\s*\(/g), (match) => match[1]));
  const addCalled = (target, methods) => {
    const names = Object.keys(methods).filter((name) => called.has(name));
    for (const name of names) {
      Object.defineProperty(target, name, { value: methods[name], writable: true, configurable: true });
    }
    return names.length > 0;
  };
  const javaMap = {};
  const adopt = (value) => {
    if (!isNested(value)) return;
    if (!Array.isArray(value)) Object.setPrototypeOf(value, javaMap);
    Object.values(value).forEach(adopt);
  };
  addCalled(Array.prototype, ofLists);
  if (addCalled(javaMap, ofMaps)) adopt(data);
  globalThis.$ = globalThis.input = data;

  let result;
  try {
    result = (0, eval)(code);
  } catch (error) {
    if (error?.message !== "return not in a function") throw error;
    result = new Function(code)();
  }
  return JSON.parse(JSON.stringify(result, (_, value) => {
    if (value instanceof Map) return Object.fromEntries(value);
    if (typeof value === "bigint") return Number(value);
    if (typeof value === "number" && !Number.isFinite(value)) return String(value);
    return typeof value === "function" ? {} : (value ?? null);
  }));
})(input)`.replaceAll(/\n\s*/g, " ");
