/** The parts of stored values. Their statements keep a caller to its tasks: see `isValueOf`. */
import { PART_BYTES } from "@baton/sdk/internal";

import { AppError, valueNotFound } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { operation, stream } from "../../base/operation.ts";
import { isPermitted, type Permission, type Scope } from "../../base/scope.ts";
import type { Quotas } from "../../engine/submit/dispatch/quotas.ts";
import type { ValueStore } from "../dispatch/value-store.ts";

export interface Context extends Scope {
  readonly values: ValueStore;
  readonly quotas: Quotas;
  readonly payloadBytesMax: number;
  readonly valueBytesMax: number;
}

export interface Part {
  readonly id: string;
  readonly index: number;
}

export interface NewPart extends Part {
  readonly data: Uint8Array;
  readonly jobId?: string | undefined;
}

/** What a codec may add to a value. */
const CODEC_BYTES = 1_024;
const OF_PART = { tasks: "unrestricted", object: "none", payloads: "none" } as const;

export const VALUES = {
  valueLimits: operation({
    ...OF_PART,
    permission: "none",
    namespace: "none",
    run: async ({ payloadBytesMax, valueBytesMax }: Context) => ({
      payloadBytesMax,
      valueBytesMax,
    }),
  }),

  /** @throws AppError invalid_argument, payload_too_large, resource_exhausted, value_not_found, unavailable */
  valuePartPut: operation({
    ...OF_PART,
    permission: "none",
    alsoNeeds: (scope) =>
      // The id 0 means that the namespace does not exist yet, so this call would create it.
      scope.namespaceId === 0
        ? anyOf(scope, "tasks:change", "runs:start")
        : anyOf(scope, "jobs:submit", "runs:start", "runs:signal", "workers:connect"),
    namespace: "created",
    run: async (context: Context, { id, index, data, jobId }: NewPart): Promise<void> => {
      const { values, quotas, namespaceId, caller, valueBytesMax: bytesMax } = context;
      checkPart({ id, index });
      if (data.length > PART_BYTES || !isUuid(jobId ?? id)) {
        const message = `A part has at most ${PART_BYTES} bytes, and its jobId is a UUID.`;
        throw new AppError("invalid_argument", message);
      }
      if (bytesMax === 0 || index * PART_BYTES + data.length > bytesMax + CODEC_BYTES) {
        const message = `A stored value has at most ${bytesMax} bytes. The setting is BATON_VALUE_BYTES_MAX.`;
        throw new AppError("payload_too_large", message, { bytesMax });
      }
      // A caller without these permissions can use a value only in a submit. If the quota would refuse that submit, the upload is refused
      // too.
      if (anyOf(context, "runs:start", "runs:signal", "workers:connect").length > 0)
        await quotas.requireRoom(namespaceId);
      const isWorker = isPermitted(caller, "workers:connect");
      await values.put({ namespaceId, caller, id, index }, data, isWorker ? jobId : undefined);
    },
  }),

  /** @throws AppError invalid_argument, value_not_found, unavailable */
  valuePartGet: operation({
    ...OF_PART,
    permission: "none",
    alsoNeeds: (scope) => anyOf(scope, "payloads:read", "workers:connect"),
    namespace: "existing",
    run: async ({ values, namespaceId, caller }: Context, part: Part): Promise<Uint8Array> => {
      checkPart(part);
      const data = await values.get({ ...part, namespaceId, caller });
      if (data === undefined) throw valueNotFound(part.id);
      return data;
    },
  }),

  /** All parts of a value. @throws as `valuePartGet` */
  valueRead: stream({
    ...OF_PART,
    permission: "payloads:read",
    namespace: "existing",
    run: async function* (
      { values, namespaceId, caller }: Context,
      id: string,
    ): AsyncGenerator<Uint8Array> {
      checkPart({ id, index: 0 });
      for (let index = 0; ; index += 1) {
        const data = await values.get({ namespaceId, caller, id, index });
        if (data === undefined && index === 0) throw valueNotFound(id);
        if (data === undefined) return;
        yield data;
      }
    },
  }),
};

/** What the caller lacks if it has none of these. */
function anyOf({ caller }: Scope, ...permissions: readonly Permission[]): readonly Permission[] {
  return permissions.some((one) => isPermitted(caller, one)) ? [] : permissions;
}

function checkPart({ id, index }: Part): void {
  if (isUuid(id) && id === id.toLowerCase() && index >= 0) return;
  const message = "A part needs the lower-case UUID of its value, and an index from 0.";
  throw new AppError("invalid_argument", message);
}
