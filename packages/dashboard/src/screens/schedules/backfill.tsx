import { useQuery } from "@tanstack/react-query";
import { History } from "lucide-react";
import { useState } from "react";

import { call, parse, serverNow } from "../../api/client.ts";
import type { Send } from "../../api/use-change.ts";
import type { PlannedTick, Schedule } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { useDebouncedText } from "../../parts/debounced.ts";
import { Field, TypedCount } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import { ZonedTime } from "../../parts/time.tsx";
import { knownZone, wallClockMs } from "./wall-clock.ts";
import styles from "./schedules.module.css";

interface Preview {
  readonly tickCount: number;
  readonly skippedCount: number;
  readonly isCountExact: boolean;
  readonly ticks: readonly PlannedTick[];
}

/** Runs the ticks of a past range, after it has shown them. */
export function Backfill({ schedule }: { readonly schedule: Schedule }) {
  const [isOpen, setOpen] = useState(false);
  const [count, setCount] = useState<number>();
  return (
    <>
      <Button needs="schedules:change" onClick={() => setOpen(true)}>
        <History size={16} aria-hidden="true" />
        Backfill
      </Button>
      {count !== undefined && <p role="status">Backfill of {counted(count, "tick")} started.</p>}
      {isOpen && (
        <BackfillDialog schedule={schedule} onStarted={setCount} onClose={() => setOpen(false)} />
      )}
    </>
  );
}

interface BackfillDialogProps {
  readonly schedule: Schedule;
  readonly onStarted: (tickCount: number) => void;
  readonly onClose: () => void;
}

function BackfillDialog({ schedule, onStarted, onClose }: BackfillDialogProps) {
  const { name, updatedAt } = schedule;
  const [from, setFrom] = useState("");
  const [to, setTo] = useState("");
  const [isRepeat, setRepeat] = useState(false);
  const zone = knownZone(schedule.rule.timeZone);
  const [fromMs, toMs] = [wallClockMs(from, zone), wallClockMs(to, zone)];
  const fault = rangeFault(fromMs, toMs);
  const range =
    fromMs === undefined || toMs === undefined || fault !== undefined
      ? undefined
      : { from: new Date(fromMs), to: new Date(toMs), isRepeat };
  const typed = range === undefined ? "" : JSON.stringify(range);
  const body = useDebouncedText(typed);
  const path = `schedules/${encodeURIComponent(name)}/backfill` as const;
  const query = useQuery({
    queryKey: ["backfill preview", name, updatedAt, body],
    queryFn: async ({ signal }) =>
      parse<Preview>(await call("POST", `${path}/preview`, { body, signal })),
    enabled: body !== "",
    staleTime: "static",
    gcTime: 0,
  });
  const preview = body === typed ? query.data : undefined;
  const error = body === typed ? query.error : null;
  const start = async (send: Send) => {
    // The user has seen the number of ticks, and has typed it if it is large.
    const confirmed = JSON.stringify({ ...range, isConfirmed: true });
    onStarted(parse<Preview>(await send("POST", path, { body: confirmed })).tickCount);
  };
  const obstacle =
    preview === undefined
      ? range === undefined || error !== null
        ? "Enter a range whose ticks can be listed."
        : "Listing the ticks …"
      : preview.tickCount === 0 && "No tick would run.";
  return (
    <FormDialog
      title={`Backfill ${name}?`}
      action="Run the ticks"
      obstacle={obstacle}
      onSubmit={start}
      onClose={onClose}
    >
      <p>
        Each tick in this range that was skipped, or that precedes the schedule, starts a job.
        Redrive or retry a failed tick instead.
      </p>
      <Field
        type="datetime-local"
        isRequired
        label={`From (${zone})`}
        value={from}
        onChange={setFrom}
      />
      <Field
        type="datetime-local"
        isRequired
        label={`To, not included (${zone})`}
        fault={fault}
        value={to}
        onChange={setTo}
      />
      <label>
        <input
          type="checkbox"
          checked={isRepeat}
          onChange={(event) => setRepeat(event.target.checked)}
        />{" "}
        Run all ticks, also those that have run
      </label>
      {error !== null && <Fault error={error} title="The ticks could not be listed" />}
      {preview !== undefined && <Ticks preview={preview} zone={zone} />}
    </FormDialog>
  );
}

function rangeFault(fromMs: number | undefined, toMs: number | undefined): string | undefined {
  if (toMs === undefined) return undefined;
  if (toMs > serverNow()) return "This time is in the future.";
  return toMs <= (fromMs ?? -Infinity) ? "The range must end after its start." : undefined;
}

function Ticks({ preview, zone }: { readonly preview: Preview; readonly zone: string }) {
  const { tickCount, skippedCount, isCountExact, ticks } = preview;
  return (
    <>
      <p>
        <strong>{counted(tickCount, "tick", !isCountExact)} will run.</strong>
        {skippedCount > 0 && ` Left out as not missing: ${numberText(skippedCount)}.`}
      </p>
      {ticks.length > 0 && (
        <ol className={styles.preview} tabIndex={0} aria-label="Ticks that will run">
          {ticks.map(({ nominalAt }) => (
            <li key={nominalAt}>
              <ZonedTime at={nominalAt} zone={zone} />
            </li>
          ))}
          {tickCount > ticks.length && <li>and {numberText(tickCount - ticks.length)} more</li>}
        </ol>
      )}
      <TypedCount count={tickCount} />
    </>
  );
}
