/** The schema of an application's own tables, as far as its database URL says: by Prisma's `schema`, or by `search_path`. */
export function schemaOf(databaseUrl: string): string {
  const query = new URLSearchParams(databaseUrl.split("?")[1]);
  const path =
    query.get("search_path") ?? /search_path=(\S+)/.exec(query.get("options") ?? "")?.[1];
  return query.get("schema") ?? path?.split(",")[0] ?? "public";
}
