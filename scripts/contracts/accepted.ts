/** Checks the breaking changes of the public surfaces against contracts/accepted.txt. See contracts/README.md. */

export const ACCEPTED_FILE = "contracts/accepted.txt";

/**
 * Lists the changes without an entry, and the entries that are malformed or match no change.
 *
 * @param changes as the gate prints them
 * @param accepted the text of the file: paragraphs of one change on each line, followed by their indented reason
 * @param isComplete false if `changes` can lack some changes since the last release, so that no entry counts as stale
 */
export function unacceptedChanges(
  changes: readonly string[],
  accepted: string,
  isComplete = true,
): readonly string[] {
  const paragraphs = accepted
    .replaceAll(/^#.*$/gm, "")
    .split(/\r?\n\s*\n/)
    .map((paragraph) => paragraph.split(/\r?\n/).filter((line) => line.trim() !== ""));
  const entries = paragraphs.flatMap((lines) =>
    lines.flatMap((line, index) =>
      isReason(line) ? [] : { change: line, hasReason: lines.slice(index).some(isReason) },
    ),
  );
  return [
    ...changes
      .filter((change) => !entries.some((entry) => entry.change === change))
      .map(
        (change) => `${change}\n  Undo that, or add this line and a reason to ${ACCEPTED_FILE}.`,
      ),
    ...entries
      .filter(({ hasReason }) => !hasReason)
      .map(({ change }) => `${ACCEPTED_FILE}: add an indented reason below "${change}".`),
    ...entries
      .filter(({ change }) => isComplete && !changes.includes(change))
      .map(({ change }) => `${ACCEPTED_FILE}: "${change}" matches no change. Delete the entry.`),
  ];
}

function isReason(line: string): boolean {
  return /^\s/.test(line);
}
