import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { decideCaps, type CapMember } from "./when-full.ts";

describe("new jobs that take the place of others", () => {
  const cap = { key: "1:", limit: "imports", permits: 1, whenFull: "replace" } as const;
  const member = (jobId: string, isStopping = false): CapMember => ({
    jobId,
    permits: 1,
    isReplaceable: true,
    isStopping,
  });

  it("replace one job each, the oldest first, and none that stops already", () => {
    const members = [member("stopping", true), member("old"), member("young")];

    const { replaced } = decideCaps(
      [
        { id: "first", caps: [cap] },
        { id: "second", caps: [cap] },
      ],
      new Map([["1:", { count: 2, members }]]),
    );

    assert.deepEqual(
      Array.from(replaced, ([id, { byJobId }]) => [id, byJobId]),
      [
        ["old", "first"],
        ["young", "second"],
      ],
    );
  });

  it("are decided about without summing up anew, when a bulk brings thousands for one key", () => {
    const jobs = Array.from({ length: 10_000 }, (_, n) => ({ id: String(n), caps: [cap] }));
    let readCount = 0;
    const oldest = new Proxy(member("oldest"), {
      get: (target, field: keyof CapMember) => {
        readCount += 1;
        assert.ok(readCount < 100, "the oldest job is read again for each new one");
        return target[field];
      },
    });

    const { replaced } = decideCaps(jobs, new Map([["1:", { count: 1, members: [oldest] }]]));

    assert.equal(replaced.size, 10_000);
    assert.equal(replaced.has("9999"), false);
  });
});
