/** The cases that both SDKs must pass. See test/conformance/README.md. */
import { readFileSync } from "node:fs";

type Strings = Readonly<Record<string, string>>;
interface Refusal {
  readonly status: number;
  readonly location?: string;
  readonly cause: string;
}

export const CASES: {
  readonly routes: readonly {
    readonly name: string;
    readonly host: string;
    readonly env: Strings;
    readonly proxy?: string | false;
    readonly scheme?: "http";
    readonly route: string;
  }[];
  readonly refusedProxies: readonly string[];
  readonly exceptions: readonly {
    readonly list: string;
    readonly host: string;
    readonly isExempt: boolean;
    readonly differsFromCurl?: true;
  }[];
  readonly headers: readonly { given: string | Strings; key?: string; sent: Strings }[];
  readonly refusedHeaders: readonly { given: string | Strings; problem: string }[];
  readonly refusals: readonly Refusal[];
  readonly proxyRefusals: readonly Refusal[];
} = JSON.parse(readFileSync(new URL("../conformance/network-cases.json", import.meta.url), "utf8"));

/** The password in all cases. No message may have it. */
export const SECRET = "hunter2";
/** On loopback, but not by the rule that exempts loopback from proxies. */
export const FAR = "[::ffff:7f00:1]";

/** Sets these variables, and removes the machine's own proxy variables, until the result is disposed. */
export function withEnvironment(own: Strings): Disposable {
  const names = [
    ...Object.keys(process.env).filter((it) => /_proxy$/i.test(it)),
    ...Object.keys(own),
  ];
  const before = Object.entries(process.env).filter(([name]) => names.includes(name));
  const set = (values: object): void => {
    for (const name of names) delete process.env[name];
    Object.assign(process.env, values);
  };
  set(own);
  return { [Symbol.dispose]: () => set(Object.fromEntries(before)) };
}
