/** The settings that all servers of a database share (ADR 28). */
import { every, provide, type Module } from "../engine/server-module.ts";
import type { SharedSettings } from "./dispatch/shared-settings.ts";
import { keysLacked } from "./domain/agreement.ts";
import { keyIdsInUse, settingList, settingUnsettled } from "./store/setting.ts";

const REFRESH_MS = 5_000;

export function settingModule(settings: Pick<SharedSettings, "refreshOnce">): Module {
  return {
    operations: provide({}, {}),
    risks: [
      {
        kinds: ["secrets_key_missing"],
        find: async (db) =>
          keysLacked((await settingList(db)).running, await keyIdsInUse(db)).map(
            ({ server, message }) => ({
              kind: "secrets_key_missing",
              namespace: null,
              name: server,
              server,
              message,
            }),
          ),
      },
      {
        kinds: ["retention_unknown"],
        find: async (db) =>
          (await settingUnsettled(db)).map(({ name, since }) => ({
            kind: "retention_unknown",
            namespace: null,
            name,
            since,
          })),
      },
    ],
    loops: { refresh_settings: every(REFRESH_MS, () => settings.refreshOnce()) },
  };
}
