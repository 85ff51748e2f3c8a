/** What people see: colours where they are wanted, and text of others made harmless. */
import { randomInt } from "node:crypto";
import { styleText } from "node:util";

export type Style = Parameters<typeof styleText>[0];

/**
 * Marks this process's colours, as a further parameter of their escape sequences. It is random, so that users' text cannot forge it.
 * {@link forTerminal} removes the mark, and escapes all sequences without it.
 */
const OWN = `;${randomInt(2 ** 47)}`;
const OWN_COLOUR = new RegExp(`(\u001b\\[\\d+)${OWN}m`);

/** Colours a text, unless the stream is no terminal or NO_COLOR is set. Write the result with {@link forTerminal}. */
export function paint(
  style: Style,
  text: string,
  stream: NodeJS.WriteStream = process.stdout,
): string {
  return withOwnColours(styleText(style, printableLines(text), { stream }));
}

/** Marks all colours of a text as this process's. Users' text in it must be printable already. */
export function withOwnColours(text: string): string {
  return text.replaceAll(/\u001b\[\d+/g, `$&${OWN}`);
}

/** The last step of all human-readable output. The colours of {@link paint} stay, and other control characters are shown as escapes. */
export function forTerminal(text: string): string {
  // The pattern has a capture group, so the parts at odd indexes are the colour codes, without their mark and their final "m".
  return text
    .split(OWN_COLOUR)
    .map((part, at) => (at % 2 === 0 ? printableLines(part) : `${part}m`))
    .join("");
}

/** JSON with the same values that cannot steer a terminal: `JSON.stringify` escapes only the characters below the space. */
export function printableJson(json: string): string {
  return json.replace(UNSAFE_BUT_LINES, unicodeEscaped);
}

/** Width of the terminal in characters; `undefined` where nothing needs to fit. */
export function columnsOf(stream: NodeJS.WriteStream): number | undefined {
  return stream.isTTY ? stream.columns : undefined;
}

// Control characters steer terminals, and bidirectional ones make text look like other text.
const UNSAFE = /[\p{Cc}\p{Bidi_Control}]/gu;
const UNSAFE_BUT_LINES = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu;

/** Text from a job, a worker or a file on one line: what could steer the terminal becomes visible. */
export function printable(text: string): string {
  return text.replace(UNSAFE, escaped);
}

/** The same for text of several lines: line ends and tabs stay. */
export function printableLines(text: string): string {
  return text.replaceAll("\r\n", "\n").replace(UNSAFE_BUT_LINES, escaped);
}

/** The same, with every further line indented, so that a line of a user's text cannot pass for a line of the command's output. */
export function printableBlock(text: string, indent: string): string {
  return printableLines(text).replaceAll("\n", `\n${indent}`);
}

function escaped(character: string): string {
  if (character === "\n") return "\\n";
  if (character === "\t") return "\\t";
  const code = character.charCodeAt(0);
  return code < 0x100 ? `\\x${code.toString(16).padStart(2, "0")}` : unicodeEscaped(character);
}

function unicodeEscaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** How to type this command again: by npx when npm started it, in a clone or in a project, and by its name elsewhere. */
export function commandName(): string {
  return process.env["npm_lifecycle_event"] === undefined ? "baton" : "npx baton";
}

/** The commands in a message, such as "Resume it: baton resume queue mails", as they are typed here. */
export function withCommandName(message: string): string {
  return message.replaceAll(COMMAND, `${commandName()} `);
}

const COMMAND =
  /(?<!npx )\bbaton (?=(?:app-events|emit|audit|bulk-changes|calendars|cancel|certs|channels|cluster|completion|config|deployments|dev|dlq|doctor|erase|explain|homes|import|init|jobs|keys|limits|list|login|logs|mcp|migrate|namespaces|outbox|pauses?|plugins|queues|quota|resume|risks|roles|runs|schedules|search|secrets|servers?|sessions|standalone|status|streams|submit|tasks|test-server|embed|tokens|torture|undelivered|watch|webhooks|workers?|workflows)\b)/g;
