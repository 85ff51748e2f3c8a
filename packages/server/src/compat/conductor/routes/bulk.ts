/** `/api/workflow/bulk`: one change of many executions. Each stands for itself. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { looseFlag } from "../domain/json-schemas.ts";
import { messageOf, read } from "./conductor-error.ts";
import { restart, resume, retry, terminate } from "./recovery.ts";
import { bulkResponse } from "./metadata.ts";

const IDS_MAX = 1_000;
const Ids = z.array(z.string()).min(1, "WorkflowIds list cannot be null.").max(IDS_MAX);
const Options = z.object({
  reason: z.string().optional(),
  useLatestDefinitions: looseFlag,
});
type Options = z.infer<typeof Options>;

type Change = (operations: Operations, id: string, options: Options) => Promise<void>;

const CHANGES: readonly (readonly ["PUT" | "POST", string, Change])[] = [
  ["PUT", "pause", (operations, id) => operations.runPause(id, undefined)],
  ["PUT", "resume", resume],
  [
    "POST",
    "restart",
    (operations, id, { useLatestDefinitions }) =>
      restart(operations, id, useLatestDefinitions === true),
  ],
  ["POST", "retry", (operations, id) => retry(operations, id)],
  ["POST", "terminate", (operations, id, { reason }) => terminate(operations, id, reason)],
];

export function bulkRoutes(app: HttpApp): void {
  for (const [method, name, change] of CHANGES) {
    app.route({
      method,
      url: `/workflow/bulk/${name}`,
      handler: async ({ operations, body, query }) => {
        const options = read(Options, query);
        return inBulk(body, (id) => change(operations, id, options));
      },
    });
  }
}

/**
 * Does the same with each of the things that a request names.
 *
 * @param body their ids or names
 * @param work what it returns stands in the answer in place of the id
 */
export async function inBulk(
  body: unknown,
  work: (id: string) => Promise<object | void>,
): Promise<object> {
  const errors: Record<string, string> = {};
  const done: (string | object)[] = [];
  for (const id of read(Ids, body)) {
    try {
      done.push((await work(id)) ?? id);
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      errors[id] = messageOf(error);
    }
  }
  return bulkResponse(done, errors);
}
