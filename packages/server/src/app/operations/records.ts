/** What compatibility APIs keep for their clients. */
import { refuse } from "../../base/pages.ts";
import { checkText } from "../../base/names.ts";
import { AppError } from "../../base/errors.ts";
import { DOOR_RECORDS_MAX, NAME_CHARACTERS_MAX } from "../../base/limits.ts";
import { isJsonObject } from "../../base/json/exact-json.ts";
import { DEFINES, IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import type { Permission } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { DoorRecord, DoorRecordKey } from "../domain/door-record.ts";
import { doorRecordDelete, doorRecordList, doorRecordPut } from "../store/door-record.ts";

type Named = Pick<DoorRecordKey, "kind" | "name">;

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
  /** Creates or replaces. @throws AppError invalid_argument, resource_exhausted */
  recordPut: operation({
    ...CHANGES,
    ...DEFINES,
    alsoNeeds: (_context, record) => needsOf(record, record.value),
    run: async (
      { db, namespaceId, caller }: EngineContext,
      record: DoorRecordKey & Pick<DoorRecord, "value">,
    ): Promise<DoorRecord> => {
      const { name, kind } = record;
      refuse(
        name === ""
          ? { field: "name", message: "name must not be empty" }
          : checkText("name", name, NAME_CHARACTERS_MAX),
      );
      const written = await withRetry(db, () =>
        doorRecordPut(db, namespaceId, record, caller.name, DOOR_RECORDS_MAX),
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
    run: (
      { db, namespaceId }: EngineContext,
      key: Omit<DoorRecordKey, "version"> & { readonly version?: number | undefined },
    ) =>
      withRetry(db, async (isRepeat) => (await doorRecordDelete(db, namespaceId, key)) || isRepeat),
  }),
};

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
