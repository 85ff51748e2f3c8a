/** The operations that span modules. */
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import type { Schedules } from "../schedules/module.ts";
import type { Workflows } from "../workflows/module.ts";
import { EXPLANATIONS } from "./operations/explanations.ts";
import { HOLDS } from "./operations/holds.ts";
import { KEY_ROTATION } from "./operations/key-rotation.ts";
import { RECORDS } from "./operations/records.ts";

export const APP_OPERATIONS = { ...EXPLANATIONS, ...HOLDS, ...KEY_ROTATION, ...RECORDS };

export function appModule(engine: Engine, workflows: Workflows, schedules: Schedules): Module {
  return {
    operations: provide(APP_OPERATIONS, {
      ...engine.parts,
      ...workflows.parts,
      ...schedules.parts,
    }),
  };
}
