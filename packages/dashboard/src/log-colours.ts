/** The colours of a terminal in log lines. */

const COLOURS = [undefined, "red", "green", "amber", "blue", "violet", "blue", undefined] as const;
const STYLE = /\u001b\[([\d;]*)m/;

export interface Coloured {
  readonly text: string;
  /** The name of a token. */
  readonly colour: string | undefined;
  readonly isBold: boolean;
}

/** Splits a text where its style changes. Black, white and backgrounds are dropped, so that text is readable in both themes. */
export function colouredParts(line: string): readonly Coloured[] {
  const parts: Coloured[] = [];
  let colour: string | undefined;
  let isBold = false;
  for (const [index, text] of line.split(STYLE).entries()) {
    if (index % 2 === 0) {
      if (text !== "") parts.push({ text, colour, isBold });
      continue;
    }
    // The arguments of a palette or RGB colour are no codes.
    for (const code of text
      .replaceAll(/\b[34]8;(?:5;\d+|2;\d+;\d+;\d+)/g, "39")
      .split(";")
      .map(Number)) {
      if (code === 0 || code === 1 || code === 22) isBold = code === 1;
      if (code === 0 || code === 39) colour = undefined;
      else if ([3, 9].includes(Math.floor(code / 10))) colour = COLOURS[code % 10];
    }
  }
  return parts;
}

export function withoutColours(line: string): string {
  return colouredParts(line)
    .map(({ text }) => text)
    .join("");
}
