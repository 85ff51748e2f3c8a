/** Decides which value of a shared setting applies when servers and the database disagree (ADR 28). */
import { RETENTION_DAYS_MAX } from "../../base/limits.ts";

type Texts = Readonly<Record<string, string>>;

interface Stored {
  readonly values: Readonly<Record<string, string | null>>;
  readonly running: Readonly<Record<string, Texts>>;
}

/** Its stored value is the fingerprints of the keys, with commas. */
export const KEYS = "BATON_SECRETS_KEY";
/** For these, the longest value applies, because any server deletes the history of all, and that cannot be undone. */
const RETENTIONS = [
  "BATON_RETENTION_FINISHED_DAYS",
  "BATON_RETENTION_DEAD_DAYS",
  "BATON_AUDIT_DAYS",
];

/** A server's own statement, or else the stored value. Of a retention, the longest among these and those of running servers. */
export function settingsInForce(own: Texts, { values, running }: Stored): Texts {
  const stored = Object.entries(values).map(([name, value]) => [name, value ?? ""] as const);
  const longest = RETENTIONS.map((name) => {
    if (values[name] === null && !own[name]) return [name, String(RETENTION_DAYS_MAX)] as const;
    const texts = [own, values, ...Object.values(running)].map((one) => one[name]);
    // 0 keeps unhandled failures without a limit, so it is the longest.
    const days = texts.includes("0") ? [0] : texts.map((text) => Number(text ?? 0));
    return [name, String(Math.max(...days) || "")] as const;
  });
  return Object.fromEntries([...stored, ...Object.entries(own), ...longest]);
}

/** Stored values that differ from the defaults, and that no running server states. An operator may have removed them in order to get the default. */
export function leftoverSettings(
  { values, running }: Stored,
  defaults: Texts,
): readonly (readonly [name: string, value: string])[] {
  const isStated = (name: string): boolean =>
    Object.values(running).some((stated) => name in stated);
  return Object.entries(values).flatMap(([name, value]) =>
    value && name !== KEYS && name in defaults && value !== defaults[name] && !isStated(name)
      ? [[name, value] as const]
      : [],
  );
}

/** For the audit log. A first key changes nothing. */
export function changesOf(values: Texts, before: Stored["values"]): readonly string[] {
  return Object.entries(values)
    .filter(([name, value]) => value !== (before[name] ?? (name === KEYS ? value : "")))
    .map(([name, value]) => {
      const former = before[name] === null ? "unknown" : before[name] || "default";
      return `${name}: ${former} to ${value || "default"}`;
    });
}

/** Servers that lack a key which stored secrets need. One that has keys also needs those with which the others encrypt. */
export function keysLacked(
  running: Stored["running"],
  idsInUse: readonly string[],
): readonly { readonly server: string; readonly message: string }[] {
  const idsOf = (stated: Texts): readonly string[] => stated[KEYS]?.split(",") ?? [];
  const encrypting = Object.values(running).flatMap((stated) => idsOf(stated).slice(0, 1));
  return Object.entries(running).flatMap(([server, stated]) => {
    const own = new Set(idsOf(stated));
    const lacked = new Set([...idsInUse, ...(own.size > 0 ? encrypting : [])]).difference(own);
    if (lacked.size === 0) return [];
    return {
      server,
      message: `The server ${server} lacks the secrets key with the fingerprint ${[...lacked].join(", ")}, so jobs that need its secrets fail there.`,
    };
  });
}
