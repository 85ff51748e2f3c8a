import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkJobLimit, LimitedJobs } from "./job-limit.ts";

const LIMIT = { id: 1, namespaceId: 1, name: "customers", count: 1 };

function permitsOf(limit: { readonly key: string; readonly task?: string }, input: object) {
  const job = { task: "sync", input: JSON.stringify(input) };
  return new LimitedJobs([{ ...LIMIT, ...limit }]).permitsOf(job, "default");
}

describe("a job that lacks a field of its limit's key", () => {
  it("is refused to a caller, but is no problem where Baton has created it", () => {
    const found = permitsOf({ task: "sync", key: "${input.customer}" }, { customer_id: 7 });

    assert.match(found.missingKey?.message ?? "", /limit "customers": this job has no value/);
    assert.deepEqual([found.problem, found.permits], [undefined, undefined]);
  });

  it("is not limited if that field is optional", () => {
    const limit = { task: "sync", key: "${input.shop}/${input.customer?}" };

    assert.equal(checkJobLimit({ ...LIMIT, ...limit }), undefined);
    assert.deepEqual(permitsOf(limit, { shop: "a" }), { permits: undefined });
    assert.deepEqual(permitsOf(limit, { shop: "a", customer: 7 }).permits, { "1:a/7": 1 });
    assert.notEqual(permitsOf(limit, { customer: 7 }).missingKey, undefined);
  });

  it("passes a limit of the whole namespace", () => {
    assert.deepEqual(permitsOf({ key: "${input.customer}" }, {}), { permits: undefined });
  });
});
