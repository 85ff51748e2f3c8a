/** Calls of the operations that read streams. */
import { StreamServiceService } from "@baton/sdk/contract";

import { rest, rpc, watch, type Cases, type Given } from "./call.ts";

const runId: Given<string> = ({ runIds }) => runIds.waiting;
const jobId: Given<string> = ({ deadId, ids }) => ids.jobWithoutRun ?? deadId;
const stored = { step: "out", query: "?follow=false" };

export const STREAM_CASES = {
  streamList: {
    shows: [
      rest("GET /api/v1/jobs/{id}/streams", { param: jobId }),
      rpc(StreamServiceService.list, (theirs) => ({ runId: "", jobId: jobId(theirs) })),
      rest("GET /api/v1/runs/{id}/streams", { param: runId }),
    ].map((call) => ({ ...call, sign: () => ":[]" })),
  },
  streamRead: {
    shows: [
      {
        ...rest("GET /api/v1/jobs/{id}/streams/{name}", { param: jobId, ...stored }),
        sign: () => "event: end",
      },
      {
        ...rest("GET /api/v1/runs/{id}/streams/{name}", { param: runId, ...stored }),
        sign: () => "retry: ",
      },
      {
        ...watch(
          StreamServiceService.read,
          (theirs) => ({ runId: runId(theirs), jobId: "", name: "out", after: 0, follow: false }),
          async () => '"isLast":true',
        ),
        sign: () => "isLast",
      },
    ],
  },
} satisfies Cases;
