import { BatonError } from "@baton/sdk";

/** The schema of an application's own tables, as far as its database URL says: by Prisma's `schema`, or by `search_path`. */
export function schemaOf(databaseUrl: string): string {
  const query = new URLSearchParams(databaseUrl.split("?")[1]);
  const path =
    query.get("search_path") ?? /search_path=(\S+)/.exec(query.get("options") ?? "")?.[1];
  return query.get("schema") ?? path?.split(",")[0] ?? "public";
}

/** A refusal of `databaseSchema` becomes `invalid_config`, because the application has passed no such argument, only a URL. */
export function asConfigError(error: unknown): unknown {
  const isOwn = error instanceof BatonError && error.details["field"] === "databaseSchema";
  return isOwn ? new BatonError("invalid_config", error.message) : error;
}
