/** What compatibility APIs keep for their clients. */
import { refuse } from "../../base/pages.ts";
import { checkText, type SpecProblem } from "../../base/names.ts";
import { AppError } from "../../base/errors.ts";
import { DOOR_RECORDS_MAX, NAME_CHARACTERS_MAX } from "../../base/limits.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { DEFINES, IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import type { Permission } from "../../base/scope.ts";
import type { Db } from "../../db/db.ts";
import { withConflictRetry, withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import { resourceLock } from "../../engine/jobs/store/namespace.ts";
import type { DoorRecord, DoorRecordKey, DoorRecordName } from "../domain/door-record.ts";
import {
  doorRecordDelete,
  doorRecordFind,
  doorRecordList,
  doorRecordPut,
} from "../store/door-record.ts";

type Named = Pick<DoorRecordKey, "kind" | "name">;

/** The largest `integer` of PostgreSQL. */
const VERSION_MAX = 2 ** 31 - 1;

const CHANGES = {
  permission: "workflows:change",
  object: ({ kind, name }: Named) => `${name} (${kind})`,
  payloads: "none",
} as const;

export const RECORDS = {
  /** By name and version. */
  recordList: operation({
    ...IN_NAMESPACE,
    permission: "workflows:read",
    object: itself,
    payloads: "none",
    run: ({ db, namespaceId }: EngineContext, kind: DoorRecord["kind"]) =>
      withRetry(db, () => doorRecordList(db, namespaceId, kind)),
  }),
  /** @param key without a version: the highest one */
  recordGet: operation({
    ...IN_NAMESPACE,
    permission: "workflows:read",
    object: CHANGES.object,
    payloads: "none",
    run: async ({ db, namespaceId }: EngineContext, key: DoorRecordName) =>
      nameProblem(key.name) === undefined
        ? withRetry(db, () => doorRecordFind(db, namespaceId, key))
        : undefined,
  }),
  /**
   * Creates or replaces.
   *
   * @param options with `keepsVersions` it replaces nothing: if the version exists, the record gets the one after the highest
   * @throws AppError invalid_argument, resource_exhausted
   */
  recordPut: operation({
    ...CHANGES,
    ...DEFINES,
    alsoNeeds: (_context, record) => needsOf(record, record.value),
    run: async (
      { db, namespaceId, caller }: EngineContext,
      record: DoorRecordKey & Pick<DoorRecord, "value">,
      { keepsVersions = false }: { readonly keepsVersions?: boolean } = {},
    ): Promise<DoorRecord> => {
      const { name, kind } = record;
      refuse(nameProblem(name));
      // After a lost commit, a retry would add the same record as yet another version.
      const retry = keepsVersions ? withConflictRetry : withRetry;
      const written = await retry(db, () =>
        db.transaction(async (tx) => {
          // Otherwise two calls could choose the same free version, and the second would replace the first.
          await resourceLock(tx, namespaceId, "record", `${kind} ${name}`);
          const version = keepsVersions
            ? await freeVersion(tx, namespaceId, record)
            : record.version;
          return doorRecordPut(
            tx,
            namespaceId,
            { ...record, version },
            caller.name,
            DOOR_RECORDS_MAX,
          );
        }),
      );
      if (written !== undefined) return written;
      const message = `Cannot create the ${kind} ${JSON.stringify(name)}: the limit is ${DOOR_RECORDS_MAX} in a namespace.`;
      throw new AppError("resource_exhausted", message);
    },
  }),
  /** @param key without a version: all of them @returns whether there was one */
  recordDelete: operation({
    ...CHANGES,
    ...IN_NAMESPACE,
    alsoNeeds: (_context, key) => needsOf(key),
    auditResult: (wasThere) => (wasThere ? "ok" : "failed"),
    run: ({ db, namespaceId }: EngineContext, key: DoorRecordName) =>
      withRetry(db, async (isRepeat) => (await doorRecordDelete(db, namespaceId, key)) || isRepeat),
  }),
};

function nameProblem(name: string): SpecProblem | undefined {
  if (name === "") return { field: "name", message: "name must not be empty" };
  return checkText("name", name, NAME_CHARACTERS_MAX);
}

/** The version of a key if no record has it, else the one after the highest. @throws AppError invalid_argument */
async function freeVersion(tx: Db, namespaceId: number, key: DoorRecordKey): Promise<number> {
  if ((await doorRecordFind(tx, namespaceId, key)) === undefined) return key.version;
  const { kind, name } = key;
  const { version } = (await doorRecordFind(tx, namespaceId, { kind, name })) ?? key;
  if (version < VERSION_MAX) return version + 1;
  const message = `Cannot add a version to the ${kind} ${JSON.stringify(name)}: it has the highest possible one, ${VERSION_MAX}.`;
  throw new AppError("invalid_argument", message);
}

/**
 * An event handler is a subscription, whose actions the server carries out with all permissions. So its author needs the permissions for
 * those actions. Otherwise a caller that may only save workflows could have any run terminated.
 */
function needsOf({ kind }: Named, value?: unknown): readonly Permission[] {
  if (kind !== "event_handler") return [];
  const given = isJsonObject(value) ? value["actions"] : undefined;
  const actions: readonly unknown[] = Array.isArray(given) ? given : [];
  const needed = actions.map((one): Permission =>
    isJsonObject(one) && one["action"] === "start_workflow" ? "runs:start" : "runs:change",
  );
  return ["app_events:change", ...needed];
}
