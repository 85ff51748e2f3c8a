import { useState } from "react";

import { call, serverNow } from "../../api/client.ts";
import type { Risk } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { Field } from "../../parts/dialog.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";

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
  const dismiss = (atMs: number) =>
    call("POST", "risks/dismiss", {
      body: JSON.stringify({
        kind,
        name: name.trim() || undefined,
        before: new Date(atMs - Number(days) * DAY_MS),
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
          isIncomplete={Number(days) < 0}
          onSubmit={() => dismiss(askedAtMs)}
          onClose={() => setAskedAtMs(undefined)}
        >
          <p>
            The {filter.what} leave this list, and are deleted when their retention is over. With no
            condition, all {filter.what} of the namespace are dismissed.
          </p>
          {filter.name !== undefined && (
            <Field label={filter.name} value={name} onChange={setName} />
          )}
          <Field label="Only if older than (days)" type="number" value={days} onChange={setDays} />
        </FormDialog>
      )}
    </div>
  );
}
