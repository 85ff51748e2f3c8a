import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { readPolicyFile } from "./policy-file.ts";

function aFile(t: TestContext, text: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), "baton-policies-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, "policies.json");
  writeFileSync(file, text);
  return file;
}

const ALL =
  "job:submit,job:view,job:cancel,worker:register,worker:view,cluster:view,cluster:manage";

describe("readPolicyFile", () => {
  it("reads the roles and policies of a Conductor cluster", async (t) => {
    const policies = {
      roles: [
        { name: "admin", description: "Everything", permissions: ALL.split(",") },
        { name: "worker", description: "Runs jobs", permissions: ["worker:register", "job:view"] },
      ],
      policies: [
        { method: "/proto.MasterService/SubmitJob", permissions: ["job:submit"], description: "" },
        { method: "/proto.MasterService/ReportResult", permissions: ["job:view"] },
      ],
    };

    const roles = await readPolicyFile(aFile(t, JSON.stringify(policies)));

    assert.deepEqual(
      roles.map(({ name }) => name),
      ["admin", "worker"],
    );
    assert.deepEqual(roles[1]?.permissions, ["workers:connect", "jobs:read", "payloads:read"]);
  });

  it("reads YAML, too", async (t) => {
    const file = aFile(t, "roles:\n  - name: planner\n    permissions: [schedules:change]\n");

    assert.deepEqual((await readPolicyFile(file))[0]?.permissions, ["schedules:change"]);
  });

  for (const [text, message] of [
    ['{\n"roles": [\n', /policies\.json:3:1: /],
    ["[]", /line 1: must be an object, got \[\]/],
    ["{}", /line 1: roles must be a list, got nothing/],
    [
      '{"roles": [\n{"name": "a", "permissions": ["jobs:read"]},\n{"name": "b",\n"permissions": ["job:sumbit"]}]}',
      /line 4: roles\[1\]\.permissions\[0\] must be a permission \(jobs:read, .*got "job:sumbit"$/,
    ],
    ['{"roles": [\n{"name": "a"}]}', /line 2: roles\[0\]\.permissions must be a list, got nothing/],
    [
      '{"roles": [\n{"name": "a", "permission": ["jobs:read"]}]}',
      /line 2: roles\[0\]\.permission is not a known field: did you mean permissions\?/,
    ],
    [
      "roles:\n- {name: a, permissions: [jobs:read]}\n- {name: a, permissions: [jobs:read]}",
      /line 3: roles\[1\]\.name is that of roles\[0\], too/,
    ],
    [
      "roles:\n- {name: admin, permissions: [jobs:read]}",
      /line 2: roles\[0\]\.permissions must be \["\*"\]: the role admin always has every permission/,
    ],
    [
      "roles: [{name: a, permissions: [jobs:read]}]\npolicies:\n- {method: /proto.MasterService/CancelJob, permissions: [cluster:manage]}",
      /line 3: policies\[0\]\.permissions\[0\] must be job:cancel, which Baton always asks for/,
    ],
  ] as const) {
    it(`refuses ${JSON.stringify(text)} and names the place`, async (t) => {
      await assert.rejects(readPolicyFile(aFile(t, text)), { code: "invalid_config", message });
    });
  }

  it("says which file is missing", async () => {
    await assert.rejects(readPolicyFile("/nowhere.json"), {
      message: /^Cannot read the policy file \/nowhere\.json: ENOENT/,
    });
  });
});
