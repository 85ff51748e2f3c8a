/**
 * Image names by the grammar of github.com/distribution/reference. Runners only get canonical names, so no search list of
 * registries, alias or image id can turn an allowed name into another image.
 */

const NAME_CHARACTERS_MAX = 512;
const HOST = /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?(?::\d{1,5})?$/;
const PATH_PART = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/;
const REFERENCE = /^(?<name>[^@]+?)(?::(?<tag>\w[\w.-]{0,127}))?(?<digest>@sha256:[0-9a-f]{64})?$/;

/**
 * The full name, such as `docker.io/library/busybox:latest` for `busybox`; undefined for what is no image name. A tag
 * beside a digest is dropped, because only the digest decides what runs.
 */
export function canonicalImage(image: string): string | undefined {
  if (image.length > NAME_CHARACTERS_MAX) return undefined;
  const { name, tag = "latest", digest } = REFERENCE.exec(image)?.groups ?? {};
  const repository = name === undefined ? undefined : canonicalRepository(name);
  return repository === undefined ? undefined : `${repository}${digest ?? `:${tag}`}`;
}

/**
 * Tells whether a canonical name matches an entry of the allowlist: an image, `repository:*`, `prefix/*` or `*`.
 *
 * @throws Error for any other entry
 */
export function imageMatcher(entry: string): (image: string) => boolean {
  if (entry === "*") return () => true;
  const stem = entry.slice(0, -2);
  if (entry.endsWith("/*")) {
    // Two parts, because a single one on Docker Hub would get `library/`.
    const prefix = canonicalRepository(`${stem}/x/x`)?.slice(0, -"x/x".length);
    if (prefix !== undefined) return (image) => image.startsWith(prefix);
  } else if (entry.endsWith(":*")) {
    const repository = canonicalRepository(stem);
    if (repository !== undefined) {
      return (image) => image.startsWith(`${repository}:`) || image.startsWith(`${repository}@`);
    }
  } else {
    const exact = canonicalImage(entry);
    if (exact !== undefined) return (image) => image === exact;
  }
  throw new Error(`Expected an image, repository:*, prefix/* or *, got "${entry}".`);
}

function canonicalRepository(name: string): string | undefined {
  const parts = name.split("/");
  const [first = ""] = parts;
  const hasHost = parts.length > 1 && (/[.:]/.test(first) || first === "localhost");
  const host = hasHost && first !== "index.docker.io" ? first : "docker.io";
  const path = hasHost ? parts.slice(1) : parts;
  if (!HOST.test(host) || !path.every((part) => PATH_PART.test(part))) return undefined;
  const isOfficial = host === "docker.io" && path.length === 1;
  return [host, ...(isOfficial ? ["library"] : []), ...path].join("/");
}
