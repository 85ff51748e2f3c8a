/** Calls of the operations on keys, sessions, roles, namespaces and the audit log. */
import {
  AccessServiceService,
  CreateKeyRequest,
  ListAuditRequest,
  NamespaceServiceService,
  Quota,
  RevokeKeyRequest,
} from "@baton/sdk/contract";

import { joinInstallations } from "../../../src/homes/transactions/join.ts";
import { present } from "../../engine/a-job.ts";
import {
  again,
  issuing,
  named,
  nothing,
  refused,
  rest,
  rpc,
  withOwnKey,
  type Cases,
  type Given,
} from "./call.ts";

const NEW_KEY = { name: "k", roles: ["viewer"] };
const made: Given<string> = ({ ids }) => present(ids.made);

export const ACCESS_CASES = {
  whoAmI: {
    same: [
      rest("GET /api/v1/whoami"),
      rest("GET /api/v1/settings"),
      rpc(AccessServiceService.whoAmI, nothing),
    ],
  },
  // Keys and roles belong to no namespace: who is limited to some sees only keys within them, see identities.test.ts.
  keyList: { same: [rest("GET /api/v1/keys"), rpc(AccessServiceService.listKeys, nothing)] },
  keyCreate: {
    same: [
      rest("POST /api/v1/keys", { body: { name: "k", roles: ["none"] } }),
      rpc(AccessServiceService.createKey, () =>
        CreateKeyRequest.fromPartial({ name: "k", roles: ["none"] }),
      ),
    ].map(refused),
    others: [
      rest("POST /api/v1/keys", { body: NEW_KEY }),
      rpc(AccessServiceService.createKey, () => CreateKeyRequest.fromPartial(NEW_KEY)),
    ].map(issuing),
  },
  keyRevoke: {
    same: [
      rest("DELETE /api/v1/keys/{id}", { param: () => "none" }),
      rpc(AccessServiceService.revokeKey, () => RevokeKeyRequest.fromPartial({ id: "none" })),
    ].map(refused),
    others: [
      rest("DELETE /api/v1/keys/{id}", { param: made }),
      rpc(AccessServiceService.revokeKey, (theirs) =>
        RevokeKeyRequest.fromPartial({ id: made(theirs) }),
      ),
    ],
    renew: async ({ operations }) => ({ ids: { made: (await operations.keyCreate(NEW_KEY)).id } }),
  },
  sessionOpen: {
    same: [
      withOwnKey("POST /api/v1/session", (apiKey) => ({ apiKey })),
      issuing(rest("POST /api/v1/token", { body: {} })),
    ],
    others: [withOwnKey("POST /api/v1/token", (key) => ({ client_secret: key }))],
  },
  sessionEnd: { same: [rest("DELETE /api/v1/session")] },
  sessionList: {
    same: [rest("GET /api/v1/sessions"), rpc(AccessServiceService.listSessions, nothing)],
  },
  sessionRevoke: {
    same: [
      rest("DELETE /api/v1/sessions/{id}", { param: () => "none" }),
      rpc(AccessServiceService.revokeSession, () => ({ id: "none" })),
    ].map(refused),
    others: [
      rest("DELETE /api/v1/sessions/{id}", { param: made }),
      rpc(AccessServiceService.revokeSession, (theirs) => ({ id: made(theirs) })),
    ],
    renew: async ({ operations }) => ({
      ids: { made: present((await operations.sessionOpen(undefined)).token.split("_")[1]) },
    }),
  },
  namespaceList: {
    same: [rest("GET /api/v1/namespaces"), rpc(NamespaceServiceService.list, nothing)],
  },
  homeList: { same: [rest("GET /api/v1/homes"), rpc(NamespaceServiceService.listHomes, nothing)] },
  homeAssign: {
    same: [
      rest("POST /api/v1/homes", { body: { namespace: "new", installation: "none" } }),
      rpc(NamespaceServiceService.assignHome, () => ({ namespace: "new", installation: "none" })),
    ].map(refused),
    others: [
      rest("POST /api/v1/homes", { body: { namespace: "new", installation: "east" } }),
      rpc(NamespaceServiceService.assignHome, () => ({ namespace: "new", installation: "east" })),
    ],
    renew: (_theirs, { db }) => again(joinInstallations(db, db, "east")),
  },
  quotaPut: {
    same: [
      rest("PUT /api/v1/quota", { body: {} }),
      rpc(NamespaceServiceService.putQuota, () => Quota.fromPartial({})),
    ],
  },
  auditList: {
    same: [
      rest("GET /api/v1/audit"),
      rpc(AccessServiceService.listAudit, () => ListAuditRequest.fromPartial({})),
    ],
  },
  auditVerify: {
    same: [
      rest("GET /api/v1/audit/verification"),
      rpc(AccessServiceService.verifyAudit, () => ({ cursor: "" })),
    ],
  },
  roleList: { same: [rest("GET /api/v1/roles"), rpc(AccessServiceService.listRoles, nothing)] },
  rolePut: {
    same: [
      rest("PUT /api/v1/roles/{name}", { param: () => "r", body: { permissions: ["jobs:read"] } }),
      rpc(AccessServiceService.putRole, () => ({
        name: "r",
        permissions: ["jobs:read"],
        description: "",
      })),
    ],
  },
  roleDelete: {
    same: [
      rest("DELETE /api/v1/roles/{name}", { param: () => "none" }),
      rpc(AccessServiceService.deleteRole, () => ({ name: "none" })),
    ].map(refused),
    others: [
      rest("DELETE /api/v1/roles/{name}", named("r")),
      rpc(AccessServiceService.deleteRole, () => ({ name: "r" })),
    ],
    renew: ({ operations }) => again(operations.rolePut({ name: "r", permissions: ["jobs:read"] })),
  },
} satisfies Cases;
