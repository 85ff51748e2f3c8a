import { IMAGE_FILE, type Release } from "../artifacts.ts";
import { run, type Project } from "../project.ts";
import type { Destinations } from "./destinations.ts";
import { isLatest, unlessAbsent, type Upload } from "./upload.ts";

const ARCHIVE = `oci-archive:${IMAGE_FILE}`;
const NOT_FOUND = /name unknown|name not known|\b404 \(?Not Found/i;

/** The tag of the version, then `latest` if it is due. */
export async function imageUploads(
  { version }: Release,
  { image }: Destinations,
  folder: Project,
): Promise<readonly Upload[]> {
  // Podman reads this variable, but Debian's skopeo ignores it.
  const settings = folder.env["CONTAINERS_REGISTRIES_CONF"];
  const flags = settings === undefined ? [] : [`--registries-conf=${settings}`];
  const skopeo = (...words: string[]): Promise<string> => run(folder, "skopeo", ...flags, ...words);
  const digestOf = (source: string): Promise<string> =>
    skopeo("inspect", "--no-tags", "--format={{.Digest}}", source);
  const listed = await unlessAbsent(skopeo("list-tags", `docker://${image}`), NOT_FOUND);
  const { Tags: tags = [] }: { readonly Tags?: readonly string[] } = JSON.parse(listed ?? "{}");
  const digest = await digestOf(ARCHIVE);
  return Array.fromAsync(isLatest(version, tags) ? [version, "latest"] : [version], async (tag) => {
    const name = `${image}:${tag}`;
    const found = tags.includes(tag) ? await digestOf(`docker://${name}`) : undefined;
    return {
      name,
      digest,
      published: tag === "latest" && found !== digest ? undefined : found,
      send: () => skopeo("copy", "--preserve-digests", ARCHIVE, `docker://${name}`),
    };
  });
}
