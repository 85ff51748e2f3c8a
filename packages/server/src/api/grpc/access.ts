/** baton.v1.AccessService. */
import { AccessServiceDefinition } from "@baton/sdk/contract";
import { forDisplay } from "../../app/display.ts";
import type { Method, MethodContext } from "./methods.ts";
import { presentText } from "../../requests/present.ts";
import { serve } from "./serve.ts";

export function accessMethods(context: MethodContext): readonly Method[] {
  return serve(context, AccessServiceDefinition, {
    whoAmI: (_request, operations) => operations.whoAmI(),
    listKeys: async ({ createdWith }, operations) => ({
      keys: await operations.keyList(createdWith),
    }),
    createKey: ({ namespaces, tasks, ...key }, operations) =>
      operations.keyCreate({
        ...key,
        namespaces: presentNames(namespaces),
        tasks: presentNames(tasks),
      }),
    revokeKey: async ({ id, keep, force }, operations) => ({
      createdKeyIds: await operations.keyRevoke(id, { keep, force }),
    }),
    listSessions: async ({ name }, operations) => ({
      sessions: await operations.sessionList(name),
    }),
    revokeSession: ({ id }, operations) => operations.sessionRevoke(id),
    listRoles: async (_request, operations) => ({ roles: await operations.roleList() }),
    putRole: (role, operations) =>
      operations.rolePut({ ...role, description: presentText(role.description) }),
    deleteRole: ({ name }, operations) => operations.roleDelete(name),
    listAudit: async ({ limit, cursor, after, before, ...texts }, operations) => {
      const filter = {
        caller: presentText(texts.caller),
        operation: presentText(texts.operation),
        object: presentText(texts.object),
        namespace: presentText(texts.namespace),
        after,
        before,
      };
      const { items, nextCursor } = await forDisplay(operations).auditList({
        filter,
        limit,
        cursor,
      });
      return {
        records: items.map(({ count = 1, ...record }) => ({ ...record, count })),
        nextCursor,
      };
    },
    verifyAudit: ({ cursor }, operations) => operations.auditVerify(cursor),
  });
}

/** Protobuf cannot tell an empty list from an absent one. So an empty list of namespaces or tasks means that the key has no restriction. */
function presentNames(names: readonly string[]): readonly string[] | undefined {
  return names.length === 0 ? undefined : names;
}
