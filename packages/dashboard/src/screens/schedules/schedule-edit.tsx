import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";
import { Save } from "lucide-react";
import { useMemo, useState } from "react";

import { Refusal } from "../../api/client.ts";
import { useLacks } from "../../api/identity.ts";
import { SLOW_POLL_MS } from "../../api/pages.ts";
import { list, putSchedule, schedule as scheduleQuery, tasks } from "../../api/queries.ts";
import { workflowPages } from "../../api/runs.ts";
import type { Calendar, Schedule, ScheduleBody } from "../../gen/api.ts";
import { formatJson, visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { Choices, Consent } from "../../parts/fields.tsx";
import { Form, Submit, useForm } from "../../parts/form.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { UnknownNames } from "../../parts/name-field.tsx";
import { Note } from "../../parts/note.tsx";
import { DurationField, durationOf } from "../../parts/number-fields.tsx";
import { Unread, Page } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { exactDuration } from "../../parts/time-text.ts";
import { SchedulePlan } from "./schedule-plan.tsx";
import { useEdited } from "./use-edited.ts";
import styles from "../jobs/new-job.module.css";

type Rule = ScheduleBody["rule"];

/** The shortest interval that a server allows. */
const INTERVAL_MS_MIN = 1_000;
const FIRST_INTERVAL_MS = 3_600_000;

const CONFLICT =
  "The schedule was changed after you read it, or deleted. Your edit is kept: check it, and save again.";

const OVERLAPS = {
  skip: "skip the tick",
  allow: "run beside it",
  buffer_one: "wait for it, one tick at most",
  buffer_all: "wait for it, each tick",
  cancel_running: "cancel the earlier job",
} as const;
const CATCH_UPS = {
  last: "run the last one",
  all: "run all of them",
  none: "skip them",
} as const;

/** Writes a schedule: on the left what it says, on the right which ticks that changes. */
export function EditSchedule() {
  const { name } = useParams({ from: "/schedules/$name/edit" });
  const { data, error } = useQuery({ ...scheduleQuery(name), refetchInterval: SLOW_POLL_MS });
  if (data === undefined) {
    return <Unread title={name} error={error} />;
  }
  return (
    <Page
      title={`Edit ${name}`}
      above={
        <Link to="/schedules/$name" params={{ name }}>
          Back to the schedule
        </Link>
      }
    >
      <ScheduleForm key={name} name={name} schedule={data.schedule} input={data.input} />
    </Page>
  );
}

export function NewSchedule() {
  const [name, setName] = useState("");
  return (
    <Page title="New schedule" above={<Link to="/schedules">Schedules</Link>}>
      <ScheduleForm name={name} onName={setName} schedule={undefined} input="null" />
    </Page>
  );
}

interface FormProps {
  readonly name: string;
  /** Absent: the name is given. */
  readonly onName?: (name: string) => void;
  readonly schedule: Schedule | undefined;
  /** JSON text. */
  readonly input: string;
}

/** It follows what others save meanwhile, and asks before it replaces their change of a part that the user has edited too. */
function ScheduleForm({ name, onName, schedule, input: storedInput }: FormProps) {
  const wanted = useSearch({ strict: false }).task;
  const { data: workflows } = useInfiniteQuery({
    ...workflowPages,
    refetchInterval: false,
    enabled: !useLacks("workflows:read"),
  });
  const flows =
    workflows?.pages.flatMap(({ items }) => items.map((one) => `workflow:${one.name}`)) ?? [];
  const navigate = useNavigate();
  const { data: known = [] } = useQuery({ ...tasks, refetchInterval: false });
  const parts = {
    rule: useEdited<Rule>(schedule?.rule ?? { cron: ["0 9 * * 1-5"] }),
    policy: useEdited(schedule?.policy ?? {}),
    task: useEdited(schedule?.job.task ?? wanted ?? ""),
    input: useEdited(useMemo(() => formatJson(storedInput), [storedInput])),
  };
  const { value: rule, set: setRule } = parts.rule;
  const { value: policy, set: setPolicy } = parts.policy;
  const { value: task, set: setTask } = parts.task;
  const { value: input, set: setInput } = parts.input;
  const overtaken = Object.entries(parts).flatMap(([part, one]) => (one.isOvertaken ? [part] : []));
  const meantRule = withoutEmptyLines(rule);
  const chosen = task === "" ? (known[0]?.name ?? "") : task;
  const isInputHidden = useLacks("payloads:read") && schedule !== undefined;
  const fault = jsonFault(input);
  const form = useForm({
    needs: "schedules:change",
    obstacle: fault !== undefined && "Correct the input.",
    onSubmit: async (send) => {
      await putSchedule(
        send,
        name,
        { ...(schedule && { description: schedule.description }), rule: meantRule, policy },
        { ...schedule?.job, task: chosen },
        input,
        schedule?.updatedAt,
      ).catch((error: unknown) => {
        if (!schedule || !(error instanceof Refusal) || error.status !== 412) throw error;
        // The server advises a reload, which would lose the edit. This form reads the schedule again by itself.
        throw new Refusal(CONFLICT, error.code, error.status, error.requestId);
      });
      await navigate({ to: "/schedules/$name", params: { name } });
    },
  });
  return (
    <Form form={form} className={styles.form}>
      <div className={styles.main}>
        {onName !== undefined && (
          <label>
            Name
            <input
              value={name}
              onChange={(event) => onName(event.target.value)}
              required
              autoFocus
            />
          </label>
        )}
        <RuleFields key={parts.rule.basis} rule={rule} onChange={setRule} />
        <SkippedCalendars rule={rule} onChange={setRule} />
        <div className={styles.options}>
          <label>
            If the previous job is still running
            <Select
              value={policy.overlap ?? "skip"}
              options={Object.entries(OVERLAPS)}
              onChange={(value) => setPolicy({ ...policy, overlap: keyOf(OVERLAPS, value) })}
            />
          </label>
          <label>
            Ticks missed in an outage
            <Select
              value={policy.catchUp ?? "last"}
              options={Object.entries(CATCH_UPS)}
              onChange={(value) => setPolicy({ ...policy, catchUp: keyOf(CATCH_UPS, value) })}
            />
          </label>
        </div>
        <label>
          Task or workflow
          <Select
            value={chosen}
            options={[...new Set([chosen, ...known.map((one) => one.name), ...flows])]}
            onChange={setTask}
          />
        </label>
        {chosen !== "" && chosen !== schedule?.job.task && (
          <UnknownNames kind="task" names={[chosen]} />
        )}
        <div className={styles.field}>
          Input
          <JsonEditor key={parts.input.basis} label="Input" value={input} onChange={setInput} />
        </div>
        {isInputHidden && (
          <Note look="plain" title="The stored input is hidden">
            <p>
              You need the permission payloads:read to see it. To keep it, leave the input as null
              and do not change the task.
            </p>
          </Note>
        )}
        {fault !== undefined && <p className={styles.fault}>{fault.message}</p>}
        {schedule !== undefined && overtaken.length > 0 && (
          <Consent
            key={schedule.updatedAt}
            warning={visibleText(
              `The stored ${overtaken.join(" and ")} changed during your edit. The schedule now says: ${schedule.summary}, starts ${schedule.job.task}`,
            )}
            consent="Replace that change with mine"
          />
        )}
        <Submit form={form} faultTitle="The schedule was not saved">
          <Save size={16} aria-hidden="true" />
          Save
        </Submit>
      </div>
      <SchedulePlan name={schedule?.name} rule={meantRule} />
    </Form>
  );
}

/** The fields keep an empty line, because the user may be about to fill it. The server would refuse it. */
function withoutEmptyLines(rule: Rule): Rule {
  const filled = (lines: string | readonly string[]) =>
    [lines].flat().filter((line) => line.trim() !== "");
  return {
    ...rule,
    ...(rule.cron ? { cron: filled(rule.cron) } : {}),
    ...(rule.at ? { at: filled(rule.at) } : {}),
  };
}

/** The key that a text is. */
function keyOf<Words extends object>(words: Words, text: string): keyof Words | null {
  return isKey(words, text) ? text : null;
}
function isKey<Words extends object>(words: Words, text: PropertyKey): text is keyof Words {
  return Object.hasOwn(words, text);
}

interface RuleFieldsProps {
  readonly rule: Rule;
  readonly onChange: (rule: Rule) => void;
}

const MOVED = "Move them to the next allowed day";

function SkippedCalendars({ rule, onChange }: RuleFieldsProps) {
  const { data: calendars = [] } = useQuery(list<Calendar>("calendars"));
  if (calendars.length === 0) return null;
  return (
    <>
      <Choices
        label="Skip the days of these calendars"
        names={calendars.map(({ name }) => name)}
        chosen={rule.calendars?.leaveOut ?? []}
        onChange={(leaveOut) => onChange({ ...rule, calendars: { ...rule.calendars, leaveOut } })}
      />
      {Boolean(rule.cron && rule.calendars) && (
        <Choices
          label="Ticks on skipped days"
          names={[MOVED]}
          chosen={rule.calendars?.isMovedToNextDay === true ? [MOVED] : []}
          onChange={({ length }) =>
            onChange({ ...rule, calendars: { ...rule.calendars, isMovedToNextDay: length > 0 } })
          }
        />
      )}
    </>
  );
}

/** The parts of a rule that most people change. What else a rule says, stays. */
function RuleFields({ rule, onChange }: RuleFieldsProps) {
  const { cron: _cron, every: _every, at: _at, custom, ...rest } = rule;
  // Only the ticks of cron lines can move to another day, and the server refuses that option for other rules.
  const others = rest.calendars?.isMovedToNextDay
    ? { ...rest, calendars: { ...rest.calendars, isMovedToNextDay: false } }
    : rest;
  const kind = custom ? "custom" : rule.every ? "every" : rule.at ? "at" : "cron";
  const setKind = (next: string) => {
    if (next === "every") onChange({ ...others, every: { intervalMs: FIRST_INTERVAL_MS } });
    else if (next === "at")
      onChange({ ...others, at: [new Date(Date.now() + 86_400_000).toISOString()] });
    else onChange({ ...others, cron: ["0 9 * * 1-5"] });
  };
  const lines = (text: string) => text.split("\n");
  return (
    <>
      <div className={styles.options}>
        <label>
          Runs
          <select value={kind} onChange={(event) => setKind(event.target.value)}>
            <option value="cron">by cron lines</option>
            <option value="every">at an interval</option>
            <option value="at">at given times</option>
            {custom && <option value="custom">by the plugin rule {custom.kind}</option>}
          </select>
        </label>
        <label>
          Time zone
          <input
            value={rule.timeZone ?? ""}
            onChange={(event) =>
              onChange({ ...rule, timeZone: event.target.value === "" ? null : event.target.value })
            }
            placeholder="UTC"
            list="time-zones"
            spellCheck={false}
          />
        </label>
        <datalist id="time-zones">
          {Intl.supportedValuesOf("timeZone").map((zone) => (
            <option key={zone}>{zone}</option>
          ))}
        </datalist>
      </div>
      {kind === "cron" && (
        <label>
          Cron lines
          <textarea
            rows={2}
            value={[rule.cron ?? []].flat().join("\n")}
            onChange={(event) => onChange({ ...rule, cron: lines(event.target.value) })}
            spellCheck={false}
          />
        </label>
      )}
      {kind === "at" && (
        <label>
          Times, each on a line
          <textarea
            rows={3}
            value={[rule.at ?? []].flat().join("\n")}
            onChange={(event) => onChange({ ...rule, at: lines(event.target.value) })}
            spellCheck={false}
          />
        </label>
      )}
      {kind === "every" && <IntervalField rule={rule} onChange={onChange} />}
    </>
  );
}

/** While the text is no duration, the rule keeps its last interval, and the form cannot be saved. */
function IntervalField({ rule, onChange }: RuleFieldsProps) {
  const [text, setText] = useState(() =>
    exactDuration(rule.every?.intervalMs ?? FIRST_INTERVAL_MS),
  );
  const type = (typed: string) => {
    setText(typed);
    const intervalMs = durationOf(typed);
    if (intervalMs !== undefined) onChange({ ...rule, every: { ...rule.every, intervalMs } });
  };
  return (
    <DurationField label="Every" isRequired minMs={INTERVAL_MS_MIN} value={text} onChange={type} />
  );
}
