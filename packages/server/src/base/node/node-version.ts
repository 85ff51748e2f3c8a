/** The lowest major version of Node that this program runs on, as `engines` in package.json says. */
const LOWEST = 26;

/**
 * What to tell a user whose Node is too old.
 *
 * @param version as in `process.versions.node`
 * @returns undefined when it is new enough
 */
export function nodeVersionProblem(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= LOWEST) return undefined;
  return (
    `Baton needs Node ${LOWEST} or newer; this is Node ${version}. ` +
    "Get the current one from https://nodejs.org/en/download and start again."
  );
}

/**
 * The path of the running Node, for a server's process.
 *
 * @throws Error that tells the user which Node to install, when this one is too old
 */
export function supportedNode(): string {
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== undefined) throw new Error(problem);
  return process.execPath;
}
