/** baton.v1.DeploymentService. */
import { randomUUID } from "node:crypto";

import { DeploymentServiceDefinition, Hello } from "@baton/sdk/contract";

import { WORKER_SLOTS_MAX } from "../../../base/limits.ts";
import { memberOf } from "../../../base/pages.ts";
import { DECLARED_KINDS } from "../../../engine/deployments/domain/manifest.ts";
import type { Method, MethodContext } from "../methods.ts";
import { serve } from "../serve.ts";
import { manifestFromMessage } from "./manifest-message.ts";
import { helloFromMessage } from "./worker-message.ts";

export function deploymentMethods(
  context: MethodContext,
  payloadBytesMax: number,
): readonly Method[] {
  return serve(context, DeploymentServiceDefinition, {
    list: (_request, operations) => operations.deploymentList(),
    check: ({ definitions, manifest, queues }, operations) => {
      // The worker's other options are not known, so these fit any task.
      const hello = Hello.fromPartial({ workerId: randomUUID(), slots: WORKER_SLOTS_MAX });
      return operations.deploymentCheck({
        ...helloFromMessage({ ...hello, tasks: definitions, queues: queues ?? [] }),
        manifest: manifest && manifestFromMessage(manifest, payloadBytesMax),
      });
    },
    reset: ({ kind = "", name = "" }, operations) =>
      operations.overrideReset({ kind: memberOf(DECLARED_KINDS, kind, "kind"), name }),
    setCurrent: ({ source, version }, operations) => operations.currentVersionSet(source, version),
    unsetCurrent: ({ source }, operations) => operations.currentVersionUnset(source),
    share: ({ source, version, percent }, operations) =>
      operations.shareSet(source, version, percent),
    promote: ({ source, version }, operations) => operations.sharePromote(source, version),
    abort: ({ source, version }, operations) => operations.shareAbort(source, version),
    compare: ({ source }, operations) => operations.versionCompare(source),
  });
}
