/** Characters that look like a space or are invisible, but that YAML treats as part of a name or value. */

const ODD_SPACE = String.raw`[\u00A0\u2000-\u200A\u202F\u205F\u3000]`;
const ZERO_WIDTH = String.raw`[\u200B\u2060\uFEFF]`;
/** Finds such characters in an unquoted value. An unusual space between two words is taken as intended. */
export const HIDDEN_IN_VALUE: RegExp = new RegExp(
  String.raw`(?<=^|^-|[:\s])${ODD_SPACE}|${ODD_SPACE}(?=$|[#\s])|${ZERO_WIDTH}`,
);
