import { AppError } from "../../base/errors.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { contentOf } from "../../base/json/fingerprints.ts";
import { CHANNELS_MAX, NOTIFICATION_RULES_MAX } from "../../base/limits.ts";
import type { SpecProblem } from "../../base/names.ts";
import type { Database } from "../../db/db.ts";
import type { Db } from "../../db/sql.ts";
import type { SecretKey } from "../../engine/secrets/domain/sealed-secret.ts";
import { incidentClear, incidentNote } from "../../engine/risks/store/risk.ts";
import {
  checkChannel,
  fieldsOf,
  memberOf,
  type Channel,
  type ChannelKinds,
} from "../domain/channel.ts";
import { checkNotificationRule, type NotificationRule } from "../domain/notification-rule.ts";
import {
  channelList,
  channelLock,
  definitionReplace,
  notificationRuleList,
} from "../store/channel.ts";
import { requireChannel, storedForm } from "./seal-channels.ts";

export interface WantedChannels {
  readonly channels: readonly unknown[];
  readonly rules: readonly unknown[];
  /** Whether stored channels and rules with other names stay. */
  readonly keepsOthers?: boolean;
}

/**
 * Saves channels and rules of a namespace, and deletes the others unless they are to be kept.
 *
 * @returns what has changed, such as `ops (channel deleted)`
 * @throws AppError invalid_argument, secret_key_missing
 */
export function applyChannels(
  db: Database,
  namespaceId: number,
  wanted: WantedChannels,
  keys: readonly SecretKey[],
  kinds?: ChannelKinds,
  whenLocked?: (tx: Db) => Promise<void>,
): Promise<readonly string[]> {
  return db.transaction(async (tx) => {
    await channelLock(tx, namespaceId);
    await whenLocked?.(tx);
    // A channel whose key is lost can be deleted, but not replaced: the password that it keeps would be dropped silently.
    const names = new Set(wanted.channels.map((channel) => memberOf(channel, "name")));
    const present = await channelList(tx, namespaceId);
    const known = present
      .filter(({ name }) => names.has(name))
      .map((stored) => requireChannel(keys, namespaceId, stored));
    const presentRules = await notificationRuleList(tx, namespaceId);
    const ruleNames = new Set(wanted.rules.map((rule) => memberOf(rule, "name")));
    const { keepsOthers = false } = wanted;
    const kept = present.filter(({ name }) => keepsOthers && !names.has(name));
    const keptRules = presentRules.filter(({ name }) => keepsOthers && !ruleNames.has(name));
    refuseMany("channels", [...kept, ...wanted.channels], CHANNELS_MAX);
    refuseMany("rules", [...keptRules, ...wanted.rules], NOTIFICATION_RULES_MAX);
    const given = readWanted(wanted, known, kept, kinds);
    const toStored = storedForm(keys);
    const sealed = [...kept, ...given.channels.map((channel) => toStored(namespaceId, channel))];
    const channels = [...kept, ...given.channels];
    const rules = [...keptRules, ...given.rules];
    const before = subjectsOf(present, presentRules);
    const after = subjectsOf(channels, rules);
    const deletion = { kind: "channel_deleted", namespaceId } as const;
    await incidentNote(tx, { ...deletion, subjects: before.filter((one) => !after.includes(one)) });
    await incidentClear(tx, { ...deletion, subjects: after });
    await definitionReplace(tx, namespaceId, "channels", sealed);
    await definitionReplace(tx, namespaceId, "rules", rules);
    // A stored channel is encrypted, so `known` replaces those that must be compared.
    return [
      ...changesOf("channel", [...present, ...known], channels),
      ...changesOf("rule", presentRules, rules),
    ];
  });
}

function changesOf(
  kind: string,
  before: readonly { readonly name: string }[],
  after: readonly { readonly name: string }[],
): readonly string[] {
  const contents = (all: typeof before): ReadonlyMap<string, unknown> =>
    new Map(all.map((one) => [one.name, contentOf(JSON.stringify(one))]));
  const [old, wanted] = [contents(before), contents(after)];
  return [...new Set([...old.keys(), ...wanted.keys()])].flatMap((name) => {
    if (!wanted.has(name)) return `${name} (${kind} deleted)`;
    if (!old.has(name)) return `${name} (${kind} created)`;
    return old.get(name) === wanted.get(name) ? [] : `${name} (${kind} changed)`;
  });
}

function subjectsOf(
  channels: readonly { readonly name: string }[],
  rules: readonly NotificationRule[],
): readonly string[] {
  return [
    ...channels.map(({ name }) => `channel ${name}`),
    ...rules.map(({ name }) => `rule ${name}`),
  ];
}

function readWanted(
  wanted: WantedChannels,
  known: readonly Channel[],
  kept: readonly { readonly name: string }[],
  kinds: ChannelKinds | undefined,
): { readonly channels: readonly Channel[]; readonly rules: readonly NotificationRule[] } {
  const byName = new Map(known.map((channel) => [channel.name, channel]));
  const checkedChannels = wanted.channels.map((channel, index) =>
    checkChannel(channel, `channels[${index}]`, byName, { kinds }),
  );
  const channels = checkedChannels.flatMap((one) => (one.kind === "channel" ? one.channel : []));
  // Also of channels with problems: a rule that names one is right.
  const declared = [...wanted.channels.filter(isJsonObject), ...kept].map(({ name }) => name);
  const names = new Set(declared.filter((name) => typeof name === "string"));
  const checkedRules = wanted.rules.map((rule, index) =>
    checkNotificationRule(rule, `rules[${index}]`, names),
  );
  const rules = checkedRules.flatMap((one) => (one.kind === "rule" ? one.rule : []));
  const problems = [
    ...checkedChannels.flatMap((one) => (one.kind === "problems" ? one.problems : [])),
    // A built-in kind has a rule that follows the server's settings: where credentials may go without TLS.
    ...checkedChannels.flatMap((one, index) =>
      one.kind === "channel" && !("shown" in one.channel)
        ? (kinds?.get(one.channel.kind)?.problemsOf(fieldsOf(one.channel), `channels[${index}]`) ??
          [])
        : [],
    ),
    ...doubles("channels", channels),
    ...checkedRules.flatMap((one) => (one.kind === "problems" ? one.problems : [])),
    ...doubles("rules", rules),
  ];
  const [first] = problems;
  if (first === undefined) return { channels, rules };
  throw new AppError("invalid_argument", problems.map(({ message }) => message).join(". "), {
    field: first.field,
    problems,
  });
}

function refuseMany(field: string, items: readonly unknown[], most: number): void {
  if (items.length <= most) return;
  const message = `${field} must have at most ${most} entries, got ${items.length}`;
  throw new AppError("invalid_argument", message, { field });
}

function doubles(
  field: string,
  items: readonly { readonly name: string }[],
): readonly SpecProblem[] {
  const names = items.map(({ name }) => name);
  return names
    .filter((name, index) => names.indexOf(name) !== index)
    .map((name) => ({ field, message: `${field} must have one ${name}, got several` }));
}
