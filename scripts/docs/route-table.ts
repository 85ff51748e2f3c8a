import { openApiDocument } from "../gates/openapi-document.ts";
import { markdownTable } from "./markdown.ts";

type Paths = Readonly<Record<string, Readonly<Record<string, { readonly summary?: string }>>>>;

const { paths }: { readonly paths: Paths } = JSON.parse(await openApiDocument());

/** Lists the native REST routes with their summaries. */
export function routeTable(): string {
  const sorted = Object.entries(paths).toSorted(([one], [other]) => (one < other ? -1 : 1));
  const rows = sorted.flatMap(([path, methods]) =>
    Object.entries(methods)
      .filter(([method]) => method !== "parameters")
      .map(([method, { summary }]) => [`\`${method.toUpperCase()} ${path}\``, summary]),
  );
  return markdownTable(["route", "what it does"], rows);
}
