/** The settings that all servers of a database share (ADR 28). */
import { every, provide, type Module } from "../engine/server-module.ts";
import type { SharedSettings } from "./dispatch/shared-settings.ts";

const REFRESH_MS = 5_000;

export function settingModule(settings: Pick<SharedSettings, "refreshOnce">): Module {
  return {
    operations: provide({}, {}),
    loops: { refresh_settings: every(REFRESH_MS, () => settings.refreshOnce()) },
  };
}
