/** `SubmitJob`: what goes wrong is told by `status` and `message`, as callers of this service expect. */
import { traceParentOf, type IncomingCall } from "../../api/grpc/entrance-request.ts";
import { publicError } from "../../api/grpc/error-status.ts";
import type { MethodContext } from "../../api/grpc/methods.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import {
  MasterServiceService,
  type SubmitJobRequest,
  type SubmitJobResponse,
} from "../gen/conductor/master.ts";
import { createCapacity, type Capacity } from "./master-capacity.ts";
import { bytesInput, masterJobSpec } from "./master-job.ts";
import { WORKER_TASKS } from "./master-worker.ts";
import { perNamespace } from "./per-namespace.ts";

type Submit = (
  request: SubmitJobRequest,
  operations: Operations,
  call: IncomingCall,
) => Promise<SubmitJobResponse>;

export function submitter({ logger }: MethodContext, payloadBytesMax: number): Submit {
  const capacityIn = perNamespace(capacityOf);
  return async (request, operations, call) => {
    // First, so that callers who may not submit learn this, and not how busy the server is.
    const denial = operations.refusalOf(["submit"], request.type);
    if (denial !== undefined) throw denial;
    try {
      const capacity = await capacityIn(operations);
      const verdict = await capacity?.check();
      if (verdict !== undefined && verdict.kind !== "open") {
        return refusal(verdict.kind, verdict.message);
      }
      const traceParent = traceParentOf(call);
      const spec = {
        ...masterJobSpec(request, payloadBytesMax),
        ...(traceParent && { traceParent }),
        mayLackLimitKey: true,
      };
      const [result] = await operations.submit([spec]).catch((error: unknown) => {
        // The schema is that of Baton's task with this name. Registered workers take any payload.
        const isUnfit = error instanceof AppError && error.code === "invalid_input";
        if (!isUnfit || !WORKER_TASKS.includes(spec.task)) throw error;
        return operations.submit([{ ...spec, ...bytesInput(request.payload) }]);
      });
      if (result === undefined) throw new Error("submit answered nothing for one job");
      capacity?.countAccepted();
      return { jobId: result.jobId, status: "success", message: "Job submitted successfully" };
    } catch (error) {
      const { code, message } = publicError(error, MasterServiceService.submitJob.path, logger);
      if (code === "permission_denied" || code === "unauthenticated") throw error;
      if (code === "resource_exhausted") return refusal("overloaded", message);
      return refusal(code === "unavailable" ? "unavailable" : "error", message);
    }
  };
}

/** A caller who may submit jobs but not see workers and jobs gets no warning, and submits. */
async function capacityOf(operations: Operations): Promise<Capacity | undefined> {
  const { permissions, tasks } = await operations.whoAmI();
  const canLook = permissions.includes("workers:read") && permissions.includes("jobs:read");
  return canLook && tasks === undefined ? createCapacity(operations) : undefined;
}

function refusal(
  status: "error" | "unavailable" | "overloaded",
  message: string,
): SubmitJobResponse {
  return { jobId: "", status, message: message.toWellFormed() };
}
