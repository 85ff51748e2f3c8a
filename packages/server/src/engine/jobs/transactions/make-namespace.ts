import { AppError } from "../../../base/errors.ts";
import { NAMESPACES_MAX } from "../../../base/limits.ts";
import { DEFAULT_NAMESPACE } from "../../../base/scope.ts";
import type { Database } from "../../../db/db.ts";
import {
  namespaceCount,
  namespaceCreate,
  namespaceFind,
  namespaceLock,
} from "../store/namespace.ts";

/** Creates a namespace, if it is new. @returns its id @throws AppError resource_exhausted */
export function makeNamespace(database: Database, name: string): Promise<number> {
  return database.transaction(async (tx) => {
    // The row of the default namespace serves as a global lock. Without it, two servers could both create the last namespace.
    await namespaceLock(tx, DEFAULT_NAMESPACE.namespaceId);
    const known = await namespaceFind(tx, name);
    if (known !== undefined) return known;
    if ((await namespaceCount(tx)) >= NAMESPACES_MAX) {
      throw new AppError(
        "resource_exhausted",
        `Cannot create namespace ${JSON.stringify(name)}: the limit is ${NAMESPACES_MAX} namespaces.`,
        { namespace: name },
      );
    }
    return namespaceCreate(tx, name);
  });
}
