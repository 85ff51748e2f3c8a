/** `cancelOn` and `signalOn` without a server, for keys that are one field. Only servers evaluate expressions. */
import type { CancelOn } from "../../app-events/declarations.ts";
import { refuse } from "../../base/errors.ts";

/** @throws BatonError invalid_argument where a server would quarantine or warn, or only a server can tell */
export function matchesEvent(
  { event, key, runKey, filter }: CancelOn,
  values: { readonly payload: unknown; readonly input: unknown },
): boolean {
  const fill = (template: string, root: keyof typeof values): string => {
    const [name, ...path] = /^\$\{([\w.-]+)\}$/.exec(template)?.[1]?.split(".") ?? [];
    if (name !== root || filter !== undefined)
      refuse(
        `testFunction cannot evaluate ${filter ?? template} for ${event}. Use a test server, or run.cancel and run.signal.`,
      );
    const value = path.reduce<unknown>(
      (holder, field) => Reflect.get(Object(holder), field),
      values[root],
    );
    if (typeof value === "number" || (typeof value === "string" && value !== ""))
      return String(value);
    return refuse(`The ${root} has no text or number for ${template}.`);
  };
  return fill(key, "payload") === fill(runKey, "input");
}
