/** Text that came from outside, for messages and columns of bounded length. */

/** Cuts a text to `charactersMax` UTF-16 units, the last of which is then "…". No character is cut in two. */
export function cutText(text: string, charactersMax: number): string {
  if (text.length <= charactersMax) return text;
  const end = charactersMax - 1;
  return `${text.slice(0, isFirstHalf(text.charCodeAt(end - 1)) ? end - 1 : end)}…`;
}

/** Of a surrogate pair. */
function isFirstHalf(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdbff;
}

/** For PostgreSQL's `text` and `jsonb`, which refuse NUL and lone surrogates: both become U+FFFD. */
export function storableText(text: string): string {
  return text.toWellFormed().replaceAll("\0", "\uFFFD");
}
