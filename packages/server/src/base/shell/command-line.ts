/** The commands that Baton prints for people to run. Names in them are users' text, which neither a shell nor the CLI may interpret. */
import { DEFAULT_NAMESPACE } from "../scope.ts";

/** What only the user knows, shown as `<file>`. */
interface Blank {
  readonly blank: string;
}

export interface CommandLine<Word = string> {
  /** Such as `dlq redrive`. */
  readonly name: string;
  readonly operands?: readonly Word[];
  /** A list repeats its flag. */
  readonly flags?: Readonly<Record<string, Word | Word[] | boolean | undefined>>;
}

/** The arguments after `baton`. */
export function commandWords<Word>(
  { name, operands = [], flags }: CommandLine<Word>,
  namespace: string | undefined,
): readonly (Word | string)[] {
  const all: CommandLine<Word | string>["flags"] = { ...flags, namespace };
  const options = Object.entries(all).flatMap(([flag, value = false]): (Word | string)[] => {
    if (typeof value === "boolean") return value ? [`--${flag}`] : [];
    return (Array.isArray(value) ? value : [value]).flatMap((one) =>
      looksLikeFlag(one) ? [`--${flag}=${String(one)}`] : [`--${flag}`, one],
    );
  });
  const rest = operands.some(looksLikeFlag)
    ? [...options, "--", ...operands]
    : [...operands, ...options];
  return [...name.split(" "), ...rest];
}

/** For a caller in this namespace, who needs no flag for the default one. */
export function commandText(command: CommandLine<string | Blank>, namespace: string): string {
  return shellText(
    commandWords(command, namespace === DEFAULT_NAMESPACE.namespace ? undefined : namespace),
  );
}

export function shellText(words: readonly (string | Blank)[]): string {
  return `baton ${words.map((word) => (typeof word === "string" ? quoted(word) : `<${word.blank}>`)).join(" ")}`;
}

function looksLikeFlag(word: unknown): boolean {
  return typeof word === "string" && word.startsWith("-");
}

function quoted(word: string): string {
  // zsh expands a leading equals sign.
  if (/^(?!=)[\w.:/=@-]+$/.test(word)) return word;
  const inner = word
    .replaceAll("'", String.raw`'\''`)
    // Terminals and pages show these escaped, so a copy would name something else.
    .replaceAll(
      /[\p{Cc}\p{Bidi_Control}]+/gu,
      (hidden) => `'$'${Buffer.from(hidden).toString("hex").replaceAll(/../g, "\\x$&")}''`,
    )
    // When it prints text, the CLI may put `npx` before "baton ". Empty quotes keep that from changing a user's name.
    .replaceAll("baton ", "baton'' ");
  return `'${inner}'`;
}
