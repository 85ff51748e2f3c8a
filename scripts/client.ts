/** `bin/client`: submits, shows, lists and cancels jobs through proto.MasterService, for readers of the Raft scheduler's quick start. */
import { readFileSync } from "node:fs";

import {
  Client,
  credentials,
  Metadata,
  type ChannelCredentials,
  type MethodDefinition,
} from "@grpc/grpc-js";

import { reasonOf } from "../packages/server/src/base/error-reason.ts";
import {
  MasterServiceService as MASTER,
  type Job,
} from "../packages/server/src/compat/gen/conductor/master.ts";
import { readFlags, USAGE, UsageError, type Flags } from "./master-client/flags.ts";

/** The next four values are those of the original client. */
const PRIORITY = 5;
const ATTEMPTS_MAX = 3;
const LISTED_JOBS_MAX = 10;
const CALL_MS_MAX = 10_000;

try {
  const flags = readFlags(process.argv.slice(2));
  console.log(flags.help ? USAGE : (await act(flags)).join("\n"));
} catch (error) {
  const isUsage = error instanceof UsageError;
  console.error(`error: ${reasonOf(error)}${isUsage ? `\n\n${USAGE}` : ""}`);
  process.exitCode = isUsage ? 2 : 1;
}

/** @returns the lines to print */
async function act(flags: Flags): Promise<readonly string[]> {
  switch (flags.action) {
    case "submit": {
      const { jobId, status, message } = await call(flags, MASTER.submitJob, {
        type: flags.type,
        payload: Buffer.from(flags.payload),
        priority: PRIORITY,
        maxRetries: ATTEMPTS_MAX,
        timeoutSeconds: flags.timeoutSeconds,
      });
      if (status !== "success") throw new Error(`The job was refused (${status}): ${message}`);
      return [
        `Job submitted: ${jobId}`,
        `Status: ${status}`,
        `Message: ${message}`,
        `Job ID: ${jobId}`,
      ];
    }
    case "status": {
      const { job } = await call(flags, MASTER.getJobStatus, { jobId: flags.job });
      if (job === undefined) throw new Error(`The server has no job ${flags.job}.`);
      return jobLines(job);
    }
    case "list": {
      const request = { statusFilter: "", limit: LISTED_JOBS_MAX, offset: 0 };
      const { jobs, total } = await call(flags, MASTER.listJobs, request);
      const lines = jobs.map(
        ({ id, type, status, priority }, index) =>
          `${index + 1}. ID=${id} Type=${type} Status=${status} Priority=${priority}`,
      );
      return [`Total jobs: ${total}`, ...lines];
    }
    case "cancel": {
      const { success, message } = await call(flags, MASTER.cancelJob, { jobId: flags.job });
      if (!success) throw new Error(`The job was not cancelled: ${message}`);
      return ["Success: true", `Message: ${message}`];
    }
  }
}

function jobLines(job: Job): readonly string[] {
  const fields = {
    "Job ID": job.id,
    Type: job.type,
    Status: job.status,
    Priority: String(job.priority),
    Created: job.createdAt?.toISOString(),
    "Assigned to": job.assignedTo,
    Error: job.errorMessage,
    Result: job.result?.output.toString(),
  };
  return Object.entries(fields).flatMap(([name, value]) => (value ? `${name}: ${value}` : []));
}

async function call<Request, Response>(
  flags: Flags,
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Request, Response>,
  request: Request,
): Promise<Response> {
  const client = new Client(flags.addr, credentialsOf(flags));
  const metadata = new Metadata();
  if (flags.token !== "") metadata.set("authorization", `Bearer ${flags.token}`);
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  client.makeUnaryRequest(
    path,
    requestSerialize,
    responseDeserialize,
    request,
    metadata,
    { deadline: Date.now() + CALL_MS_MAX },
    (error, response) =>
      response === undefined
        ? reject(new Error(`The call to ${flags.addr} failed: ${error?.message}`))
        : resolve(response),
  );
  return promise.finally(() => client.close());
}

function credentialsOf(flags: Flags): ChannelCredentials {
  const files = [flags["ca-cert"], flags.key, flags.cert];
  const skipsVerify = flags["insecure-skip-verify"];
  if (!skipsVerify && files.every((file) => file === "")) return credentials.createInsecure();
  const [authority, key, certificate] = files.map((file) => (file ? readFileSync(file) : null));
  return credentials.createSsl(authority, key, certificate, { rejectUnauthorized: !skipsVerify });
}
