/** Operations on namespaces and their quotas. */
import { JOB_LIMIT_MAX, QUOTA_MAX } from "../../base/limits.ts";
import { GLOBAL, IN_NAMESPACE, operation } from "../../base/operation.ts";
import { checkCount } from "../../base/pages.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import type { NamespaceView } from "../../engine/jobs/domain/namespace-view.ts";
import type { EngineContext } from "../../engine/context.ts";
import { putRunningQuota } from "../../engine/limits/operations/limits.ts";
import { namespaceList, quotaPut, type Quota } from "../../engine/jobs/store/namespace.ts";

export interface NamespaceQuota extends Quota {
  /** Jobs that run at the same time, on all servers together. */
  readonly runningMax?: number | undefined;
}

export const NAMESPACES = {
  /** Those that the caller may use, by name. */
  namespaceList: operation({
    ...GLOBAL,
    permission: "namespaces:read",
    object: "none",
    payloads: "none",
    run: async ({ reads, caller }: EngineContext): Promise<readonly NamespaceView[]> =>
      (await read(reads, () => namespaceList(reads))).filter(
        ({ name }) => caller.namespaces?.has(name) ?? true,
      ),
  }),
  /** Sets the quotas of this namespace; absent ones are lifted. All servers follow within seconds. @throws AppError invalid_argument */
  quotaPut: operation({
    ...IN_NAMESPACE,
    permission: "namespaces:change",
    needsAllNamespaces: true,
    object: (quota) => JSON.stringify(quota),
    payloads: "none",
    run: async (context: EngineContext, quota: NamespaceQuota) => {
      checkCount("queuedMax", quota.queuedMax, QUOTA_MAX);
      checkCount("submitsPerSecond", quota.submitsPerSecond, QUOTA_MAX);
      checkCount("runningMax", quota.runningMax, JOB_LIMIT_MAX);
      checkCount("storedBytesMax", quota.storedBytesMax, Number.MAX_SAFE_INTEGER);
      await withRetry(context.db, () => quotaPut(context.db, context.namespaceId, quota));
      await putRunningQuota(context, quota.runningMax);
      await context.quotas.refreshOnce();
      return quota;
    },
  }),
};
