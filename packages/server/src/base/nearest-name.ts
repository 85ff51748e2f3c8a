import distance from "damerau-levenshtein";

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
      distance(wanted, known).steps,
      distance(wanted, known.slice(known.lastIndexOf("/") + 1)).steps,
    );
    if (changes < leastChanges) {
      leastChanges = changes;
      nearest = name;
    }
  }
  return nearest;
}

const CHARACTERS_MAX = 64;
