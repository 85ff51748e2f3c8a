import { useState } from "react";

import { type LimitWish, putLimit } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Field } from "../../parts/fields.tsx";
import { NameField } from "../../parts/name-field.tsx";
import { NumberField, numberOf } from "../../parts/number-fields.tsx";
import dialog from "../../parts/dialog.module.css";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Note } from "../../parts/note.tsx";
import { Select } from "../../parts/select.tsx";
import { durationText } from "../../parts/time-text.ts";
import styles from "./limits.module.css";

const WHEN_FULL = ["wait", "refuse", "drop", "replace"] as const;
/** What happens to new jobs at the limit. */
export const CHOICES = {
  wait: "wait",
  refuse: "are refused",
  drop: "are cancelled at once",
  replace: "replace the oldest",
} as const;
export const WHEN_DEAD = { block: "blocks its key", skip: "is skipped" } as const;
export const ORDER_ENDS =
  "The limit stops being ordered. Waiting jobs can then start in any order, including those that a dead job blocks.";

export interface Edited {
  readonly limit: LimitWish;
  /** Absent: it is new. */
  readonly updatedAt: string | undefined;
}

/** Creates or edits a limit. */
export function LimitDialog({
  limit,
  updatedAt,
  onClose,
}: Edited & { readonly onClose: () => void }) {
  const isNew = limit.name === "";
  const [wish, setWish] = useState(limit);
  const isOrdered = wish.ordered === true;
  const [typed, setTyped] = useState(() => typedOf(limit));
  const [perMs, setPerMs] = useState(limit.rate?.perMs ?? MINUTE_MS);
  const field = (name: keyof Typed) => ({
    value: typed[name],
    onChange: (text: string) => setTyped({ ...typed, [name]: text }),
  });
  return (
    <FormDialog
      title={isNew ? "New limit" : `Edit ${visibleText(limit.name)}`}
      action="Save"
      faultTitle="The limit was not saved"
      obstacle={typed.name.trim() === "" && "Enter a name."}
      onSubmit={(send) =>
        putLimit(send, withoutHiddenFields(withTyped(wish, typed, perMs), limit), updatedAt)
      }
      onClose={onClose}
    >
      {isNew && <Field label="Name" {...field("name")} />}
      <div className={dialog.choices}>
        <label>
          <input
            type="checkbox"
            checked={isOrdered}
            onChange={({ target }) => setWish({ ...wish, ordered: target.checked })}
          />
          Ordered: the jobs of a key run one by one
        </label>
        <label>
          <input
            type="checkbox"
            checked={Boolean(wish.breaker)}
            onChange={({ target }) =>
              setWish({ ...wish, breaker: target.checked ? (limit.breaker ?? {}) : null })
            }
          />
          Circuit breaker: the jobs of a key wait while they keep failing
        </label>
      </div>
      {limit.ordered === true && !isOrdered && <Note look="warning" title={ORDER_ENDS} />}
      {isOrdered ? (
        <label>
          A dead job
          <Select
            className={dialog.select}
            value={wish.whenDead ?? "block"}
            options={Object.entries(WHEN_DEAD)}
            onChange={(value) => setWish({ ...wish, whenDead: value === "skip" ? value : null })}
          />
        </label>
      ) : (
        <>
          <NumberField label="Jobs at the same time" min={1} {...field("count")} />
          <CountFields wish={wish} onChange={setWish} />
        </>
      )}
      <div className={styles.pair}>
        <NumberField label="Jobs that start" min={1} {...field("rate")} />
        <PeriodField perMs={perMs} stored={limit.rate?.perMs} onChange={setPerMs} />
      </div>
      <div className={styles.pair}>
        <NameField kind="task" label="Only this task" stored={[limit.task]} {...field("task")} />
        <NameField
          kind="queue"
          label="Only this queue"
          stored={[limit.queue]}
          {...field("queue")}
        />
      </div>
      <Field label="For each (for example ${input.customer})" {...field("key")} />
      {!isOrdered && <Field label="A job counts as (default 1)" {...field("permits")} />}
    </FormDialog>
  );
}

/** The text fields of the form. An empty one is not set. */
type Typed = Readonly<
  Record<"name" | "count" | "rate" | "task" | "queue" | "key" | "permits", string>
>;

function typedOf({ name, count, rate, task, queue, key, permits }: LimitWish): Typed {
  return {
    name,
    count: String(count ?? ""),
    rate: String(rate?.count ?? ""),
    task: task ?? "",
    queue: queue ?? "",
    key: key ?? "",
    permits: permits ?? "",
  };
}

function withTyped(wish: LimitWish, typed: Typed, perMs: number): LimitWish {
  const rateCount = numberOf(typed.rate);
  return {
    ...wish,
    name: typed.name.trim(),
    count: numberOf(typed.count) ?? null,
    rate: rateCount === undefined ? null : { ...wish.rate, count: rateCount, perMs },
    task: typed.task.trim() || null,
    queue: typed.queue.trim() || null,
    key: typed.key.trim() || null,
    permits: typed.permits.trim() || null,
  };
}

/** The server refuses the fields that the form hides. An order that counts batches keeps doing so. */
function withoutHiddenFields(wish: LimitWish, stored: LimitWish): LimitWish {
  const { whenDead: _whenDead, sharedAs: _sharedAs, ...unordered } = wish;
  if (wish.ordered !== true) return unordered;
  const counts = stored.ordered === true ? (stored.counts ?? null) : null;
  return { ...wish, count: 1, permits: null, whenFull: null, counts };
}

interface CountFieldsProps {
  readonly wish: LimitWish;
  readonly onChange: (wish: LimitWish) => void;
}

function CountFields({ wish, onChange }: CountFieldsProps) {
  return (
    <>
      <label>
        Others
        <Select
          className={dialog.select}
          value={wish.whenFull ?? "wait"}
          options={Object.entries(CHOICES)}
          onChange={(value) =>
            onChange({ ...wish, whenFull: WHEN_FULL.find((choice) => choice === value) ?? null })
          }
        />
      </label>
      <label>
        For batch handlers, count
        <Select
          className={dialog.select}
          value={wish.counts ?? "items"}
          options={["items", "batches"]}
          onChange={(value) => onChange({ ...wish, counts: value === "batches" ? value : null })}
        />
      </label>
    </>
  );
}

const MINUTE_MS = 60_000;
const PERIODS = [
  ["in a second", 1_000],
  ["in a minute", MINUTE_MS],
  ["in an hour", 60 * MINUTE_MS],
  ["in a day", 24 * 60 * MINUTE_MS],
] as const;

interface PeriodFieldProps {
  readonly perMs: number;
  /** A period from the API or the CLI, which may not be one of the form's. */
  readonly stored: number | undefined;
  readonly onChange: (perMs: number) => void;
}

function PeriodField({ perMs, stored = MINUTE_MS, onChange }: PeriodFieldProps) {
  const options: (readonly [number, string])[] = PERIODS.map(([text, ms]) => [ms, text]);
  if (options.every(([ms]) => ms !== stored)) options.push([stored, `in ${durationText(stored)}`]);
  return (
    <label>
      Time
      <Select
        className={dialog.select}
        value={perMs}
        options={options}
        onChange={(ms) => onChange(Number(ms))}
      />
    </label>
  );
}
