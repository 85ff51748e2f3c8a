import { useMutation, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams } from "@tanstack/react-router";
import { Pencil, Play } from "lucide-react";
import { nextTicks, runSchedule, schedules, ticks } from "../../api/queries.ts";
import type { Schedule, Tick } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass } from "../../parts/button.tsx";
import { Empty, Fault, Note } from "../../parts/note.tsx";
import { Unread, Page, Section } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { ExactTime, Time } from "../../parts/time.tsx";
import { PauseButton } from "../queues/pause-button.tsx";
import styles from "./schedules.module.css";

/** One schedule: what became of its latest ticks, and when the next ones are. */
export function ScheduleScreen() {
  const { name } = useParams({ from: "/schedules/$name" });
  const { data, error } = useQuery(schedules);
  if (data === undefined) {
    return <Unread title={name} error={error} />;
  }
  const schedule = data.find((one) => one.name === name);
  return (
    <Page
      title={name}
      above={<Link to="/schedules">Schedules</Link>}
      actions={schedule !== undefined && <Actions schedule={schedule} />}
    >
      {schedule === undefined ? (
        <Empty title="No schedule has this name" />
      ) : (
        <Details schedule={schedule} />
      )}
    </Page>
  );
}

function Details({ schedule }: { readonly schedule: Schedule }) {
  const { data: next } = useQuery(nextTicks(schedule.name));
  const { data: past = [] } = useQuery(ticks(schedule.name));
  const { pause } = schedule;
  return (
    <>
      <p>
        {visibleText(schedule.summary)}, starts{" "}
        <Link to="/tasks/$name" params={{ name: schedule.job.task }}>
          {schedule.job.task}
        </Link>
      </p>
      {pause !== null && (
        <Section title="Paused">
          <Note look="warning" title={visibleText(pause.reason ?? "No reason was given")}>
            <p>
              By {visibleText(pause.by)} <Time at={pause.at} />
              {pause.until !== null && (
                <>
                  , until <ExactTime at={pause.until} />
                </>
              )}
            </p>
          </Note>
        </Section>
      )}
      {next !== undefined && next.length > 0 && pause === null && (
        <Section title="Next">
          <ol className={styles.ticks}>
            {next.map(({ dueAt, clockChange }) => (
              <li key={dueAt}>
                <ExactTime at={dueAt} />
                {clockChange !== null && <span className={styles.change}> clock change</span>}
              </li>
            ))}
          </ol>
        </Section>
      )}
      {past.length > 0 && (
        <Section title="Latest">
          <div className={table.frame}>
            <table className={table.table}>
              <thead>
                <tr>
                  <th>Time</th>
                  <th>What became of it</th>
                </tr>
              </thead>
              <tbody>
                {past.map((tick) => (
                  <TickRow key={`${tick.nominalAt} ${tick.at}`} tick={tick} />
                ))}
              </tbody>
            </table>
          </div>
        </Section>
      )}
    </>
  );
}

function TickRow({ tick }: { readonly tick: Tick }) {
  const { jobId, jobState, outcome, reason, count, isCountExact } = tick;
  return (
    <tr className={table.row}>
      <td className={table.noWrap}>
        {jobId === null ? (
          <ExactTime at={tick.nominalAt} />
        ) : (
          <Link to="/jobs/$id" params={{ id: jobId }} className={table.rowLink} data-row>
            <ExactTime at={tick.nominalAt} />
          </Link>
        )}
      </td>
      <td className={table.soft}>
        {jobState === null ? outcome : <StateMark state={jobState} />}
        {count > 1 && ` ${count}${isCountExact ? "" : " or more"} times`}
        {reason !== null && `: ${visibleText(reason)}`}
      </td>
    </tr>
  );
}

function Actions({ schedule: { name, pause } }: { readonly schedule: Schedule }) {
  const navigate = useNavigate();
  const run = useMutation({
    mutationFn: () => runSchedule(name),
    onSuccess: (id) => navigate({ to: "/jobs/$id", params: { id } }),
  });
  return (
    <>
      <Button
        needs="schedules:change"
        aria-keyshortcuts="r"
        look="main"
        onClick={() => run.mutate()}
        disabled={run.isPending}
      >
        <Play size={16} aria-hidden="true" />
        Run now
      </Button>
      <Link
        aria-keyshortcuts="e"
        to="/schedules/$name/edit"
        params={{ name }}
        className={buttonClass()}
      >
        <Pencil size={16} aria-hidden="true" />
        Edit
      </Link>
      <PauseButton kind="schedule" name={name} isPaused={pause !== null} shortcut="p" />
      {run.error !== null && <Fault error={run.error} title="That did not work" />}
    </>
  );
}
