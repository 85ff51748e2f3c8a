import { keepPreviousData, useQuery } from "@tanstack/react-query";

import { parse } from "../../api/client.ts";
import { schedulePlan } from "../../api/queries.ts";
import type { PlannedTick, ScheduleBody } from "../../gen/api.ts";
import { Fault } from "../../parts/note.tsx";
import { useDebouncedText } from "../../parts/debounced.ts";
import table from "../../parts/table.module.css";
import { ZonedTime } from "../../parts/time.tsx";
import styles from "./schedule-plan.module.css";

const SHOWN_TICKS = 40;

const CHANGES = {
  removed: { sign: "−", word: "removed" },
  added: { sign: "+", word: "added" },
  kept: { sign: "=", word: "kept" },
} as const;
type Change = keyof typeof CHANGES;

interface SchedulePlanProps {
  /** Absent: the schedule is new. */
  readonly name: string | undefined;
  readonly rule: ScheduleBody["rule"];
}

/** Which ticks a rule removes, adds and keeps, while it is being written. */
export function SchedulePlan({ name, rule }: SchedulePlanProps) {
  const debounced = useDebouncedText(JSON.stringify(rule));
  const { data, error } = useQuery({
    ...schedulePlan(name, debounced),
    placeholderData: keepPreviousData,
  });
  if (error !== null) {
    return (
      <section className={styles.plan} aria-label="Plan">
        <Fault error={error} title="This rule does not work yet" />
      </section>
    );
  }
  if (data === undefined) return <section className={styles.plan} aria-label="Plan" />;
  const ticks = (["removed", "added", "kept"] as const)
    .flatMap((change) => data[change].map((tick) => ({ change, tick })))
    .sort((one, other) => (one.tick.dueAt < other.tick.dueAt ? -1 : 1));
  const zone = parse<typeof rule>(debounced).timeZone;
  const isChanged = data.removed.length + data.added.length > 0;
  return (
    <section className={styles.plan} aria-label="Plan">
      <h2>{data.summary}</h2>
      {name !== undefined && ticks.length > 0 && (
        <p className={styles.counts}>
          {isChanged
            ? (["removed", "added", "kept"] as const).map((change) => (
                <span key={change} className={styles[change]}>
                  {CHANGES[change].sign} {data[change].length} {CHANGES[change].word}
                </span>
              ))
            : "The same ticks as now."}
        </p>
      )}
      {ticks.length === 0 && (
        <p>{data.until === undefined ? "It never ticks." : "It has no tick in this period."}</p>
      )}
      <ol className={styles.ticks}>
        {ticks.slice(0, SHOWN_TICKS).map(({ change, tick }) => (
          <TickItem
            key={tick.dueAt}
            change={name === undefined ? "kept" : change}
            tick={tick}
            zone={zone}
          />
        ))}
      </ol>
      {data.until !== undefined && (
        <p className={styles.until}>
          Up to <ZonedTime at={data.until} zone={zone} />
          {ticks.length > SHOWN_TICKS && `, the first ${SHOWN_TICKS} of ${ticks.length}`}
        </p>
      )}
    </section>
  );
}

interface TickItemProps {
  readonly change: Change;
  readonly tick: PlannedTick;
  readonly zone: string | null | undefined;
}

function TickItem({ change, tick, zone }: TickItemProps) {
  return (
    <li className={styles[change]}>
      <span aria-label={CHANGES[change].word}>{CHANGES[change].sign}</span>
      <ZonedTime at={tick.dueAt} zone={zone} />
      {tick.clockChange !== null && (
        <span className={table.warning}>
          clock change: {tick.clockChange.localTime.slice(11, 16)}{" "}
          {tick.clockChange.kind === "moved" ? "does not exist" : "comes twice"}
        </span>
      )}
    </li>
  );
}
