import { run, type Project } from "../project.ts";
import { FLAGS, type Destinations } from "./destinations.ts";

const PUBLIC_HOST = "registry.npmjs.org";

/**
 * Only npm reads its settings. With a private registry or a dry run in them, the image and the wheels would still be published for good.
 *
 * @throws Error for such a setting
 */
export async function checkNpmSettings(
  { npmRegistry }: Pick<Destinations, "npmRegistry">,
  clone: Project,
): Promise<void> {
  const text = await run(clone, "npm", "config", "list", "--json");
  const settings: Readonly<Record<string, unknown>> = JSON.parse(text);
  if (settings["dry-run"] === true)
    throw new Error(
      "npm is set up for a dry run. Unset that, or write: npm run release -- --dry-run",
    );
  const registry = URL.parse(String(settings["@baton:registry"] ?? settings["registry"]));
  if (npmRegistry === undefined && registry?.host !== PUBLIC_HOST)
    throw new Error(
      `npm is set up for another registry than ${PUBLIC_HOST}, but the wheels and the image would be public. Unset it, or give ${FLAGS}.`,
    );
}
