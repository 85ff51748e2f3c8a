/** Texts that a rule gives to its messages: `${…}` in them stands for what happened. */
import { cutText } from "../../base/cut-text.ts";
import { checkTemplate, templateInput } from "../../base/expression/template-input.ts";
import type { SpecProblem } from "../../base/names.ts";
import type { ChannelKind } from "./channel.ts";
import { escaped, oneLine, printable } from "./message-markup.ts";

/** Names that templates can use, each with its properties where it has some. */
const NAMES = [
  ...["title", "text", "event", "subject", "count", "namespace", "rule", "firstAt", "lastAt"],
  ...["jobs", "runs"],
];

const TITLE_CHARACTERS_MAX = 200;
const TEXT_CHARACTERS_MAX = 10_000;

export interface MessageTemplates {
  readonly title?: string | undefined;
  readonly text?: string | undefined;
}

/** Problem with a template, or undefined. */
export function checkMessageTemplate(field: string, template: string): SpecProblem | undefined {
  const problem = checkTemplate(template, NAMES);
  return problem && { field, message: problem.message.replace(/^input/, field) };
}

/** What happened, by the names that templates can use. */
export type MessageValues = Readonly<Record<string, unknown>>;

/** A template with its values, which can be anybody's text: they mean nothing to the channel. */
export function fillMessageTemplate(
  template: string,
  values: MessageValues,
  kind: ChannelKind,
): string | undefined {
  const filled = templateInput(template, escaped(values, kind), {
    charactersMax: TEXT_CHARACTERS_MAX,
    isPlainData: true,
  });
  // A comparison of values that cannot be compared: the usual text is better than none.
  if (filled.kind === "problem") return undefined;
  const text = typeof filled.input === "string" ? filled.input : JSON.stringify(filled.input);
  return cutText(text, TEXT_CHARACTERS_MAX);
}

/** On one line, as subjects of e-mails and text messages need it. */
export function asTitle(text: string): string {
  return cutText(printable(oneLine(text)), TITLE_CHARACTERS_MAX);
}
