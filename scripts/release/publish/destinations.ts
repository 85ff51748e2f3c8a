/** Where a release goes. */
export interface Destinations {
  /** Absent: the public one. */
  readonly npmRegistry?: string;
  readonly pypiUpload: string;
  readonly pypiIndex: string;
  /** Without a tag. */
  readonly image: string;
}

export const FLAGS = "--npm-registry, --pypi-upload, --pypi-index and --image";

/** @returns `owner/name`, if that is the URL of a repository on GitHub */
export function githubRepository(origin: string): string | undefined {
  return /[@/]github\.com[:/]([\w.-]+\/[\w.-]+?)(?:\.git)?\/?$/.exec(origin)?.[1];
}

/** All are named or none: with one forgotten flag, a part of a private release would become public for good. */
export function destinationsOf(
  given: Partial<Destinations>,
  repository: string | undefined,
): Destinations {
  const { npmRegistry, pypiUpload, pypiIndex, image } = given;
  const named = [npmRegistry, pypiUpload, pypiIndex, image].filter((one) => one !== undefined);
  if (named.some((address) => address.includes("@")))
    throw new Error(
      "A registry's address has credentials, which logs would show. Use .npmrc, TWINE_PASSWORD and skopeo login.",
    );
  if (npmRegistry && pypiUpload && pypiIndex && image)
    return { npmRegistry, pypiUpload, pypiIndex, image };
  if (named.length > 0) throw new Error(`Give all of ${FLAGS}, or none.`);
  if (repository === undefined) throw new Error(`The origin is not on GitHub, so give ${FLAGS}.`);
  return {
    pypiUpload: "https://upload.pypi.org/legacy/",
    pypiIndex: "https://pypi.org/simple/",
    image: `ghcr.io/${repository.toLowerCase()}`,
  };
}
