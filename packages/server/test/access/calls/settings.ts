/** Calls of the operations on channels, secrets and the records of compatibility APIs. */
import {
  ChannelServiceService,
  NamespaceServiceService,
  SecretServiceService,
} from "@baton/sdk/contract";

import { marker } from "../markers.ts";
import { haveChannels } from "../two-namespaces.ts";
import { again, nothing, rest, rpc, type Cases } from "./call.ts";

/** No rule names it, so nothing is sent. */
const UNUSED_CHANNEL = {
  name: "mail",
  kind: "email",
  host: "127.0.0.1",
  from: "baton@example.com",
  to: ["ops@example.com"],
  username: "baton",
  password: marker("channelPassword"),
};

export const SETTING_CASES = {
  channelList: {
    shows: [rest("GET /api/v1/channels"), rpc(ChannelServiceService.list, nothing)].map((call) => ({
      ...call,
      sign: () => "hook",
    })),
  },
  channelApply: {
    changes: [
      rest("PUT /api/v1/channels", { query: "?prune=true", body: { channels: [], rules: [] } }),
      rpc(ChannelServiceService.apply, () => ({ channels: [], rules: [], prune: true })),
    ],
    others: [rest("PUT /api/v1/channels", { body: { channels: [UNUSED_CHANNEL], rules: [] } })],
  },
  channelTest: {
    shows: [
      rest("POST /api/v1/channels/{name}/test", { param: () => "hook" }),
      rpc(ChannelServiceService.test, () => ({ name: "hook" })),
    ].map((call) => ({ ...call, sign: () => "notificationId" })),
    renew: ({ operations }, { hookUrl }) => again(haveChannels(operations, hookUrl)),
  },
  deliveryList: {
    shows: [
      rest("GET /api/v1/deliveries"),
      rpc(ChannelServiceService.listDeliveries, () => ({
        channel: "",
        limit: undefined,
        cursor: "",
      })),
    ].map((call) => ({ ...call, sign: () => "notificationId" })),
  },
  undeliveredList: {
    shows: [
      rest("GET /api/v1/undelivered"),
      rpc(NamespaceServiceService.listUndelivered, () => ({ cursor: "" })),
    ].map((call) => ({ ...call, alsoNeeds: ["jobs:read"] as const })),
  },
  undeliveredResend: {
    changes: [
      rest("POST /api/v1/undelivered/resend", {
        bodyOf: ({ undeliveredId }) => ({ ids: [undeliveredId] }),
      }),
      rpc(NamespaceServiceService.resendUndelivered, ({ undeliveredId }) => ({
        ids: [undeliveredId],
      })),
    ],
  },
  secretList: {
    shows: [rest("GET /api/v1/secrets"), rpc(SecretServiceService.list, nothing)].map((call) => ({
      ...call,
      sign: () => "their-secret",
    })),
  },
  secretPut: {
    changes: [
      rest("PUT /api/v1/secrets/{name}", {
        param: () => "their-secret",
        body: { value: marker("secretValue"), tasks: [] },
      }),
      rpc(SecretServiceService.put, () => ({
        name: "their-secret",
        value: marker("secretValue"),
        onlyTasks: { names: [] },
      })),
    ],
  },
  secretDelete: {
    changes: [
      rest("DELETE /api/v1/secrets/{name}", { param: () => "their-secret" }),
      rpc(SecretServiceService.delete, () => ({ name: "their-secret" })),
    ],
    renew: ({ operations }) =>
      again(
        operations.secretPut({ name: "their-secret", value: marker("secretValue"), tasks: [] }),
      ),
  },
  // One key encrypts the secrets of all namespaces.
  secretKeyRotate: {
    same: [rest("POST /api/v1/secrets/rotate-key"), rpc(SecretServiceService.rotateKey, nothing)],
  },
  recordList: {
    shows: [{ ...rest("GET /api/schema"), sign: () => "their-schema" }],
  },
  recordGet: {
    shows: [
      {
        ...rest("GET /api/schema/{name}", { param: () => "their-schema" }),
        sign: () => "createTime",
      },
    ],
  },
  recordPut: {
    changes: [rest("POST /api/schema", { body: { name: "their-schema", data: {} } })],
  },
  recordDelete: {
    changes: [rest("DELETE /api/schema/{name}", { param: () => "their-schema" })],
    renew: ({ operations }) =>
      again(operations.recordPut({ kind: "schema", name: "their-schema", version: 1, value: {} })),
  },
} satisfies Cases;
