/** During a rollout, a submit is also accepted if its input fits another running version of its task. */
import type { Db } from "../../../db/db.ts";
import { OLDER_INPUTS_LABEL } from "../../jobs/domain/worker-selector.ts";
import { runningSchemas } from "../../workers/store/running-schema.ts";
import type { RunningSchemas } from "./input-check.ts";

/** Reads the input schemas of the running versions of a task. Without the database, it finds none. */
export function runningVersionsIn(db: Db, namespaceId: number): RunningSchemas {
  return async (task) => {
    const all = await runningSchemas(db, namespaceId, task).catch(() => []);
    return all.flatMap(({ schema, workers }) => {
      const running = workers.filter(({ isRunning }) => isRunning);
      const allowsOthers = running.some(({ labels }) => OLDER_INPUTS_LABEL in labels);
      return running.length === 0 ? [] : { schema, allowsOthers };
    });
  };
}
