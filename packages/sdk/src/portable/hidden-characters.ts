/** What looks like a space or like nothing, where YAML takes it for a part of a name or value. */

const ODD_SPACE = String.raw`[\u00A0\u2000-\u200A\u202F\u205F\u3000]`;
const ZERO_WIDTH = String.raw`[\u200B\u2060\uFEFF]`;
/** In a value without quotes. Between two words, such a space is meant. */
export const HIDDEN_IN_VALUE: RegExp = new RegExp(
  String.raw`(?<=^|^-|[:\s])${ODD_SPACE}|${ODD_SPACE}(?=$|[#\s])|${ZERO_WIDTH}`,
);
