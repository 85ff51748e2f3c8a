/** What is known of the clone before its packages are published. */
export interface PublishFacts {
  /** Of each package. */
  readonly versions: readonly string[];
  /** Of `git status --porcelain`. */
  readonly changes: string;
  /** Those of the current commit. */
  readonly tags: readonly string[];
}

/** Why these packages must not be published; undefined when they may. */
export function publishProblem({ versions, changes, tags }: PublishFacts): string | undefined {
  const [version = ""] = versions;
  if (versions.some((other) => other !== version)) {
    return `The packages have different versions: ${versions.join(", ")}. Give all the same one.`;
  }
  // pip would read 1.0.0-1 as a stable version after 1.0.0.
  if (!/^\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?$/.test(version)) {
    return `npm and pip do not agree on the version ${version}. Use a form such as 1.2.0 or 1.2.0-rc.1.`;
  }
  if (changes !== "") return `Commit or remove these changes first:\n${changes}`;
  // Go finds the version of a module in a subfolder only by a tag that begins with that folder.
  const missing = [`v${version}`, `go/v${version}`].find((tag) => !tags.includes(tag));
  if (missing === undefined) return undefined;
  return `The current commit has no tag ${missing}. Tag it, or check out the commit that has it.`;
}
