import { useQuery } from "@tanstack/react-query";

import { useMay } from "../../api/identity.ts";
import { pauses } from "../../api/queries.ts";
import type { Pause, Worker } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { PauseButton } from "../queues/pause-button.tsx";

/** Finds the pause by which an operator has drained a worker. It finds none for a user who may not read pauses. */
export function useWorkerPause(): (worker: Worker) => Pause | undefined {
  const may = useMay();
  const { data = [] } = useQuery({ ...pauses, enabled: may("holds:read") });
  return ({ id, name, state }) =>
    state === "gone"
      ? undefined
      : data.find((pause) => pause.kind === "worker" && [id, name].includes(pause.name));
}

/** Who has drained a worker, and why. */
export function drainReason({ by, reason, thenStops }: Pause): string {
  const what = thenStops ? "Told to end" : "Drained";
  return visibleText(`${what}${by && ` by ${by}`}${reason === null ? "" : `: ${reason}`}`);
}

interface DrainWorkerProps {
  readonly worker: Worker;
  readonly pause: Pause | undefined;
  readonly look: "plain" | "quiet";
}

/** Drains or resumes a worker. A worker that is ending can do neither. */
export function DrainWorker({ worker: { name, state }, pause, look }: DrainWorkerProps) {
  if (state === "gone" || state === "draining") return null;
  return (
    <PauseButton
      kind="worker"
      name={pause?.name ?? name}
      isPaused={state === "paused"}
      look={look}
      words="Drain"
    />
  );
}
