/** One artifact, and what its registry has under that name. */
export interface Upload {
  readonly name: string;
  /** In the registry's own form. */
  readonly digest: string;
  /** The digest there; undefined if the name is free. */
  readonly published: string | undefined;
  readonly send: () => Promise<unknown>;
}

export function isStable(version: string): boolean {
  return /^\d+\.\d+\.\d+$/.test(version);
}

/** Neither a prerelease nor a fix of an older release becomes `latest`. */
export function isLatest(version: string, published: readonly string[]): boolean {
  const isHigher = (other: string): boolean =>
    other.localeCompare(version, "en", { numeric: true }) > 0;
  return isStable(version) && !published.filter(isStable).some(isHigher);
}

/** Only a registry's own "not found" means that a name is free. An outage or a refused login does not. */
export function unlessAbsent(
  answer: Promise<string>,
  notFound: RegExp,
): Promise<string | undefined> {
  return answer.catch((error: unknown) => {
    if (notFound.test(String(error))) return undefined;
    throw error;
  });
}
