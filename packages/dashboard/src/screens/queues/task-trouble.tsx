/** Whether a task is stalled or paused, for its row and its page. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { useLacks } from "../../api/identity.ts";
import { OFTEN, pauses } from "../../api/queries.ts";
import type { Pause, WorkHealthList } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { counted } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { FUNCTION_PREFIX } from "../../system-work.ts";
import styles from "./task-trouble.module.css";

type Stall = NonNullable<WorkHealthList["stalls"]>[number];

export interface Trouble {
  /** Its jobs that should move, and do not. */
  readonly stalled: readonly Stall[];
  /** Its queued jobs that a pause holds, which may be one of their queue or namespace. */
  readonly held: readonly Stall[];
  /** The pause of the task or workflow itself. */
  readonly pause: Pause | undefined;
}

/** @returns a function that finds the trouble of a task or workflow. A durable function stalls when the jobs of its task do. */
export function useTrouble(list: WorkHealthList | undefined) {
  const { data } = useQuery({ ...pauses, ...OFTEN, enabled: !useLacks("holds:read") });
  const stallsOf = Map.groupBy(list?.stalls ?? [], ({ task }) => task);
  const pauseOf = new Map(data?.map((one) => [`${one.kind} ${one.name}`, one]));
  return (kind: "task" | "workflow", name: string): Trouble => {
    const stalls = stallsOf.get(kind === "task" ? name : FUNCTION_PREFIX + name) ?? [];
    return {
      stalled: stalls.filter((one) => one.kind !== "paused"),
      held: stalls.filter((one) => one.kind === "paused"),
      pause: pauseOf.get(`${kind} ${name}`),
    };
  };
}

function isPaused({ held, pause }: Trouble): boolean {
  return pause !== undefined || held.length > 0;
}

/** 2 if it is stalled, 1 if it is only paused, and otherwise 0. */
export function troubleRank(trouble: Trouble): number {
  return trouble.stalled.length > 0 ? 2 : Number(isPaused(trouble));
}

export function TroubleMarks({ trouble }: { readonly trouble: Trouble }) {
  const { stalled, held } = trouble;
  const marks = [
    ["stalled", stalled.length > 0, stalled],
    ["paused", isPaused(trouble), held],
  ] as const;
  return marks.map(
    ([state, isSo, stalls]) =>
      isSo && (
        <div key={state} className={styles.mark}>
          <StateMark state={state} />{" "}
          {stalls.length > 0 && <span className={table.small}>{jobsText(stalls)}</span>}
        </div>
      ),
  );
}

function jobsText(stalls: readonly Stall[]): string {
  const count = stalls.reduce((sum, one) => sum + one.count, 0);
  const isMore = stalls.some(({ isCountExact }) => !isCountExact);
  return counted(count, "job", isMore);
}

/** Why the jobs of a task do not move, for its page. */
export function TroubleNotes({ trouble: { stalled, held, pause } }: { readonly trouble: Trouble }) {
  return (
    <>
      {stalled.length > 0 && (
        <Note look="warning" title="This task is stalled">
          {stalled.map((stall) => (
            <StallLine key={`${stall.kind} ${stall.queue}`} stall={stall} />
          ))}
        </Note>
      )}
      {pause !== undefined && (
        <Note look="warning" title="This task is paused">
          <p>
            {pause.by === "" ? "Paused" : `${visibleText(pause.by)} paused it`}{" "}
            <Time at={pause.at} />
            {pause.reason ? `: ${visibleText(pause.reason)}` : "."}
          </p>
          {pause.until !== null && (
            <p>
              The pause ends <Time at={pause.until} />.
            </p>
          )}
        </Note>
      )}
      {pause === undefined && held.length > 0 && (
        <Note look="warning" title="Some jobs of this task are paused">
          {held.map((stall) => (
            <StallLine key={stall.queue} stall={stall} />
          ))}
        </Note>
      )}
    </>
  );
}

/** The page of the queue has the details and the remedy. For jobs that are in no queue's line, the overview has them. */
function StallLine({ stall }: { readonly stall: Stall }) {
  const { cause, queue } = stall;
  return (
    <p className={styles.line}>
      {cause}: {jobsText([stall])}
      {queue === null ? (
        <>
          . <Link to="/">See the overview</Link>
        </>
      ) : (
        <>
          {" in the queue "}
          <Link to="/queues/$name" params={{ name: queue }}>
            {visibleText(queue)}
          </Link>
        </>
      )}
      .
    </p>
  );
}

/** Says so if the server could not check, because a task without a mark would look healthy. */
export function UncheckedStalls({ list }: { readonly list: WorkHealthList | undefined }) {
  if (list?.stalls !== null) return null;
  return (
    <Note look="warning" title="Cannot check for stalled jobs">
      <p>A task without a mark may be stalled. Trying again.</p>
    </Note>
  );
}

/** The number of a task's active workers, with the queues in which none of them can take its waiting jobs. */
export function workersText(count: number, { stalled }: Trouble): string {
  const queues = stalled.flatMap(({ kind, queue }) =>
    kind === "worker_missing" && queue !== null ? [queue] : [],
  );
  if (count === 0 || queues.length === 0) return String(count);
  return `${count}, but none for its jobs in ${visibleText(queues.join(", "))}`;
}
