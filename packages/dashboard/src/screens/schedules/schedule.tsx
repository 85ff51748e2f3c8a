import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams } from "@tanstack/react-router";
import { Pencil, Play } from "lucide-react";

import {
  job as jobQuery,
  nextTicks,
  runSchedule,
  schedule as scheduleQuery,
  schedules,
  ticks,
} from "../../api/queries.ts";
import { run as runQuery } from "../../api/runs.ts";
import type { Send } from "../../api/use-change.ts";
import type { Schedule, Tick } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { ChangeButton } from "../../parts/change-button.tsx";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { JsonView } from "../../parts/json-view.tsx";
import { Table } from "../../parts/list-table.tsx";
import { Empty, Note } from "../../parts/note.tsx";
import { Unread, Page, Section } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time, ZonedTime } from "../../parts/time.tsx";
import { failureText } from "../../run/failure-text.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { PauseButton } from "../queues/pause-button.tsx";
import { Backfill } from "./backfill.tsx";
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
      beside={<OverrideMark kind="schedule" name={name} />}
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
  // The list has no inputs. With `updatedAt` in the key, a changed rule never stands beside an old input.
  const { data: stored } = useQuery({
    ...scheduleQuery(schedule.name),
    queryKey: ["schedule", schedule.name, schedule.updatedAt],
  });
  const { pause } = schedule;
  const [, workflow] = /^workflow:(.*)$/.exec(schedule.job.task) ?? [];
  return (
    <>
      <p>
        {visibleText(schedule.summary)}, starts{" "}
        <Link
          to={workflow === undefined ? "/tasks/$name" : "/workflows/$name"}
          params={{ name: workflow ?? schedule.job.task }}
        >
          {schedule.job.task}
        </Link>
      </p>
      {schedule.warnings.map((warning) => (
        <Note key={warning} look="warning" title={visibleText(warning)} />
      ))}
      {stored !== undefined && stored.input !== "null" && (
        <Section title="Input">
          <JsonView text={stored.input} what="input" />
        </Section>
      )}
      {pause !== null && (
        <Section title="Paused">
          <Note look="warning" title={visibleText(pause.reason ?? "No reason was given")}>
            <p>
              By {visibleText(pause.by)} <Time at={pause.at} />
              {pause.until !== null && (
                <>
                  , until <ZonedTime at={pause.until} zone={schedule.rule.timeZone} />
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
                <ZonedTime at={dueAt} zone={schedule.rule.timeZone} />
                {clockChange !== null && <span className={table.warning}> clock change</span>}
              </li>
            ))}
          </ol>
        </Section>
      )}
      {past.length > 0 && (
        <Section title="Latest">
          <Table heads={["Time", "Outcome"]}>
            {past.map((tick) => (
              <TickRow
                key={`${tick.nominalAt} ${tick.at}`}
                tick={tick}
                zone={schedule.rule.timeZone}
                isRun={workflow !== undefined}
              />
            ))}
          </Table>
        </Section>
      )}
    </>
  );
}

interface TickRowProps {
  readonly tick: Tick;
  readonly zone: string | null | undefined;
  readonly isRun: boolean;
}

const CAUSES = { run_now: "manual", backfill: "backfill" } as const;

function TickRow({ tick, zone, isRun }: TickRowProps) {
  const { jobId, jobState, outcome, cause, reason, count, isCountExact } = tick;
  const time = <ZonedTime at={tick.nominalAt} zone={zone} />;
  return (
    <tr className={table.row}>
      <td className={table.noWrap}>
        {jobId === null ? (
          time
        ) : (
          <Link
            to={isRun ? "/runs/$id" : "/jobs/$id"}
            params={{ id: jobId }}
            className={table.rowLink}
            data-row
          >
            {time}
          </Link>
        )}
        {cause !== "rule" && <span className={table.soft}> {CAUSES[cause]}</span>}
      </td>
      <td className={table.soft}>
        {jobState === null ? outcome : <StateMark state={jobState} />}
        {count > 1 && ` ${count}${isCountExact ? "" : " or more"} times`}
        {reason !== null && `: ${visibleText(reason)}`}
        {jobState === "dead" && jobId !== null && <TickError id={jobId} isRun={isRun} />}
      </td>
    </tr>
  );
}

function TickError({ id, isRun }: { readonly id: string; readonly isRun: boolean }) {
  const ofJob = useQuery({ ...jobQuery(id), enabled: !isRun, refetchInterval: false }).data?.job;
  const ofRun = useQuery({ ...runQuery(id), enabled: isRun, refetchInterval: false }).data?.run;
  const error = (ofJob ?? ofRun)?.error;
  return error && <div className={table.small}>{failureText(error.message).slice(0, 300)}</div>;
}

function Actions({ schedule }: { readonly schedule: Schedule }) {
  const { name, pause, job } = schedule;
  const navigate = useNavigate();
  const run = async (send: Send) => {
    const id = await runSchedule(send, name);
    await navigate({
      to: job.task.startsWith("workflow:") ? "/runs/$id" : "/jobs/$id",
      params: { id },
    });
  };
  return (
    <>
      <ChangeButton needs="schedules:change" aria-keyshortcuts="r" look="main" onPress={run}>
        <Play size={16} aria-hidden="true" />
        Run now
      </ChangeButton>
      <Guarded needs="schedules:change">
        <Link
          aria-keyshortcuts="e"
          to="/schedules/$name/edit"
          params={{ name }}
          className={buttonClass()}
        >
          <Pencil size={16} aria-hidden="true" />
          Edit
        </Link>
      </Guarded>
      <PauseButton kind="schedule" name={name} isPaused={pause !== null} shortcut="p" />
      <Backfill schedule={schedule} />
      <DeleteButton
        name={name}
        needs="schedules:change"
        consequence="The schedule starts no further jobs. Jobs that it has already started continue."
        onDelete={async (send) => {
          await send("DELETE", `schedules/${encodeURIComponent(name)}`);
          await navigate({ to: "/schedules" });
        }}
      />
    </>
  );
}
