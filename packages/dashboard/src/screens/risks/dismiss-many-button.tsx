import { useState } from "react";

import { serverNow } from "../../api/client.ts";
import type { Send } from "../../api/use-change.ts";
import type { Risk } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { NumberField, numberOf } from "../../parts/number-fields.tsx";

/** The kinds that pile up, and what their names can be. Possible wrong effects are not among them, because each needs a check. */
const FILTERS: Readonly<Record<string, { readonly what: string; readonly name?: string }>> = {
  jobs_dead: { what: "dead jobs", name: "Only of this task or durable function" },
  runs_failed: { what: "failed runs", name: "Only of this workflow" },
  undelivered: { what: "undelivered items" },
};

const DAY_MS = 86_400_000;

/** Dismisses all subjects of a risk that match a filter. */
export function DismissManyButton({ risk: { kind } }: { readonly risk: Risk }) {
  // The dismissal must not cover what fails while the dialog is open.
  const [askedAtMs, setAskedAtMs] = useState<number>();
  const [name, setName] = useState("");
  const [days, setDays] = useState("");
  const filter = FILTERS[kind];
  if (filter === undefined) return null;
  const dismiss = (send: Send, atMs: number) =>
    send("POST", "risks/dismiss", {
      body: JSON.stringify({
        kind,
        name: name.trim() || undefined,
        before: new Date(atMs - (numberOf(days) ?? 0) * DAY_MS),
      }),
    });
  return (
    <div>
      <Button needs="jobs:change" onClick={() => setAskedAtMs(serverNow())}>
        Dismiss by a filter
      </Button>
      {askedAtMs !== undefined && (
        <FormDialog
          title={`Dismiss ${filter.what}?`}
          action="Dismiss"
          isDanger
          onSubmit={(send) => dismiss(send, askedAtMs)}
          onClose={() => setAskedAtMs(undefined)}
        >
          <p>
            The {filter.what} leave this list, and are deleted when their retention is over. With no
            condition, all {filter.what} of the namespace are dismissed.
          </p>
          {filter.name !== undefined && (
            <Field label={filter.name} value={name} onChange={setName} />
          )}
          <NumberField
            label="Only if older than (days)"
            min={0}
            max={36_500}
            hasFractions
            value={days}
            onChange={setDays}
          />
        </FormDialog>
      )}
    </div>
  );
}
