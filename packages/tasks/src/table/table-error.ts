/** A table that cannot be read. The message names the cause, and the option that settles it. */
export class TableError extends Error {
  override readonly name = "TableError";
  /** From 1. In a workbook, the row. */
  readonly line: number | undefined;

  constructor(message: string, options: ErrorOptions & { readonly line?: number } = {}) {
    super(message, options);
    this.line = options.line;
  }
}

/** Something that the reader left out, or could not be sure of. */
export interface TableWarning {
  readonly message: string;
  /** The table can be read in another way that gives other values. */
  readonly isAmbiguity: boolean;
  /** No row is left out, but the columns have no names. A query can use that, and the input of a job cannot. */
  readonly lacksNames?: boolean;
}

export const NO_ROWS = "The table has no rows.";

const SHOWN_CHARACTERS_MAX = 60;

/** A value for a message. */
export function shown(text: string): string {
  const isShort = text.length <= SHOWN_CHARACTERS_MAX;
  return JSON.stringify(isShort ? text : `${text.slice(0, SHOWN_CHARACTERS_MAX).toWellFormed()}…`);
}
