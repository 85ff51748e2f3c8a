/** Keeps users' text from meaning anything to the programs that show a message. */
import { storableText } from "../../base/cut-text.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import type { ChannelKind } from "./channel.ts";

const ZERO_WIDTH_SPACE = "\u200B";

/** Replaces characters that control a terminal or reorder text with U+FFFD. Line breaks and tabs stay. */
export function printable(text: string): string {
  return storableText(text)
    .replace(/\r\n?|[\u2028\u2029]/g, "\n")
    .replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu, "\uFFFD");
}

export function oneLine(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}

/** The same value with texts in which the kind of channel finds no mentions and no disguised links. */
export function escaped<Value>(value: Value, kind: ChannelKind): Value;
export function escaped(value: unknown, kind: ChannelKind): unknown {
  if (kind !== "slack") return value;
  if (typeof value === "string") {
    return value
      // Slack: `<!channel>` and `<address|text>`.
      .replace(/[&<>]/g, (sign) => ({ "&": "&amp;", "<": "&lt;" })[sign] ?? "&gt;")
      // Mattermost, Rocket.Chat and Discord: `@channel`, `[text](address)` and `[text]: address`. Slack would show a backslash.
      .replace(/@(?=\S)|\](?=[(:])/g, `$&${ZERO_WIDTH_SPACE}`);
  }
  if (Array.isArray(value)) return value.map((item: unknown) => escaped(item, kind));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, escaped(item, kind)]),
  );
}
