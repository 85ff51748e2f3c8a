/** The lowest Node that this program runs on; `engines` in package.json is lower, because an older one fetches a newer one. */
const LOWEST = { major: 22, minor: 19 };

/**
 * What to tell a user whose Node is too old.
 *
 * @param version as in `process.versions.node`
 * @returns undefined when it is new enough
 */
export function nodeVersionProblem(version: string): string | undefined {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major > LOWEST.major || (major === LOWEST.major && minor >= LOWEST.minor)) return undefined;
  return (
    `Baton needs Node ${LOWEST.major}.${LOWEST.minor} or newer; this is Node ${version}. ` +
    "Get the current one from https://nodejs.org/en/download and start again."
  );
}
