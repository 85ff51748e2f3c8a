import assert from "node:assert/strict";
import { it } from "node:test";

import { until } from "../../test/until.ts";
import { OutageLog } from "./outage-log.ts";

it("OutageLog logs an outage once when it starts and once when it is over, with a count", async () => {
  const lines: string[] = [];
  const outages = new OutageLog(
    {
      warn: ({ err }: { readonly err: Error }) => void lines.push(`warn ${err.message}`),
      info: (fields: { readonly failureCount: number }) =>
        void lines.push(`info ${fields.failureCount}`),
    },
    50,
  );

  for (const message of ["first", "second", "third"]) outages.failed(new Error(message));
  await until(() => lines.length === 2);

  assert.deepEqual(lines, ["warn first", "info 3"]);
});
