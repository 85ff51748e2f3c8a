import type { Release } from "../artifacts.ts";
import { run, type Project } from "../project.ts";
import { releasePython } from "../wheels.ts";
import type { Destinations } from "./destinations.ts";
import type { Upload } from "./upload.ts";

/** `batonq` is last, because its extras need the others. */
const PROJECTS = ["batonq_tasks", "batonq_server", "batonq"];
const INDEX_MS_MAX = 60_000;

export async function wheelUploads(
  { sha256 }: Release,
  { pypiIndex, pypiUpload }: Destinations,
  folder: Project,
): Promise<readonly Upload[]> {
  const python = releasePython();
  const twine = [
    "-m",
    "twine",
    "upload",
    "--non-interactive",
    "--disable-progress-bar",
    `--repository-url=${pypiUpload}`,
  ];
  const uploads: Upload[] = [];
  for (const project of PROJECTS) {
    const published = await filesAt(
      `${pypiIndex.replace(/\/$/, "")}/${project.replace("_", "-")}/`,
    );
    for (const [name, digest] of Object.entries(sha256)) {
      if (!name.startsWith(`${project}-`)) continue;
      // pip could prefer it to the tested wheel, by its tag.
      const foreign = published
        .keys()
        .find((other) => versionOf(other) === versionOf(name) && !(other in sha256));
      if (foreign !== undefined)
        throw new Error(
          `${foreign} is published, but is no part of this release. Release a new version.`,
        );
      uploads.push({
        name,
        digest,
        published: published.get(name),
        send: () => run(folder, python, ...twine, name),
      });
    }
  }
  return uploads;
}

/** The SHA-256 of each file on a page of a simple index (PEP 503). */
async function filesAt(url: string): Promise<ReadonlyMap<string, string>> {
  const response = await fetch(url, {
    headers: { accept: "text/html" },
    // Private indexes redirect unknown names to PyPI, whose files say nothing about theirs.
    redirect: "manual",
    signal: AbortSignal.timeout(INDEX_MS_MAX),
  }).catch((cause: unknown) => {
    throw new Error(`${url} does not answer.`, { cause });
  });
  const page = await response.text();
  if (response.status === 404) return new Map();
  if (!response.ok) throw new Error(`${url} answers with status ${response.status}.`);
  const links = page.matchAll(/<a\s[^>]*?href="(?:[^"#]*\/)?([^"#/]+)(?:#sha256=(\w+))?/g);
  return new Map(links.map(([, name = "", digest = "no SHA-256"]) => [name, digest]));
}

function versionOf(file: string): string | undefined {
  return file.replace(/\.tar\.gz$/, "").split("-")[1];
}
