/** Imported as `shift-date.ts?ms=-1000`, it moves `Date` in this process by that time. See past-clock.ts. */
const shiftMs = Number(new URL(import.meta.url).searchParams.get("ms"));
const realNow = Date.now;

Date.now = (): number => realNow() + shiftMs;
globalThis.Date = new Proxy(Date, {
  construct: (target, given, newTarget) =>
    Reflect.construct(target, given.length === 0 ? [Date.now()] : given, newTarget),
});
