/** The known name that a mistyped one most likely means, or undefined when none is near. */
export function nearestName(text: string, names: readonly string[]): string | undefined {
  const wanted = text.toLowerCase().slice(0, CHARACTERS_MAX);
  let nearest: string | undefined;
  // More changes than every second letter are no typing mistake.
  let leastChanges = Math.ceil(wanted.length / 2);
  for (const name of names) {
    const known = name.toLowerCase();
    // `Lisbon` means Europe/Lisbon.
    const changes = Math.min(
      countChanges(wanted, known),
      countChanges(wanted, known.slice(known.lastIndexOf("/") + 1)),
    );
    if (changes < leastChanges) {
      leastChanges = changes;
      nearest = name;
    }
  }
  return nearest;
}

const CHARACTERS_MAX = 64;

/** Letters to insert, delete, replace or swap with the next one until both are equal (optimal string alignment distance). */
function countChanges(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  let rowBefore = row;
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const [above = 0, before = 0, diagonal = 0] = [row[j], next[j - 1], row[j - 1]];
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwap ? (rowBefore[j - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY;
      const replaced = diagonal + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(above + 1, before + 1, replaced, swapped));
    }
    rowBefore = row;
    row = next;
  }
  return row.at(-1) ?? 0;
}
