import { History } from "lucide-react";
import { useState } from "react";

import { parse } from "../../api/client.ts";
import type { Send } from "../../api/use-change.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { zoneName } from "../../parts/time-text.ts";
import { usePreference } from "../../preferences.ts";

/** Runs the ticks of a past range. */
export function Backfill({ name }: { readonly name: string }) {
  const [isOpen, setOpen] = useState(false);
  const [from, setFrom] = useState("");
  const [to, setTo] = useState("");
  const [isConfirmed, setConfirmed] = useState(false);
  const [isRepeat, setRepeat] = useState(false);
  const [count, setCount] = useState<number>();
  const zone = usePreference("zone");
  const instant = (local: string) => new Date(zone === "utc" ? `${local}Z` : local).toISOString();
  const start = async (send: Send) => {
    const body = JSON.stringify({ from: instant(from), to: instant(to), isConfirmed, isRepeat });
    const text = await send("POST", `schedules/${encodeURIComponent(name)}/backfill`, { body });
    setCount(parse<{ readonly tickCount: number }>(text).tickCount);
  };
  return (
    <>
      <Button needs="schedules:change" onClick={() => setOpen(true)}>
        <History size={16} aria-hidden="true" />
        Backfill
      </Button>
      {count !== undefined && (
        <p role="status">
          Backfill of {numberText(count)} {count === 1 ? "tick" : "ticks"} started.
        </p>
      )}
      {isOpen && (
        <FormDialog
          title={`Backfill ${name}?`}
          action="Run the ticks"
          onSubmit={start}
          onClose={() => setOpen(false)}
        >
          <p>Each tick in this range starts a job, unless it has succeeded or is unfinished.</p>
          <Field
            type="datetime-local"
            isRequired
            label={`From (${zoneName(zone)})`}
            value={from}
            onChange={setFrom}
          />
          <Field
            type="datetime-local"
            isRequired
            label="To, not included"
            value={to}
            onChange={setTo}
          />
          <label>
            <input
              type="checkbox"
              checked={isConfirmed}
              onChange={(event) => setConfirmed(event.target.checked)}
            />{" "}
            Allow more than 1,000 ticks
          </label>
          <label>
            <input
              type="checkbox"
              checked={isRepeat}
              onChange={(event) => setRepeat(event.target.checked)}
            />{" "}
            Repeat succeeded and unfinished ticks
          </label>
        </FormDialog>
      )}
    </>
  );
}
