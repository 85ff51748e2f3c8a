import { useQuery } from "@tanstack/react-query";
import { Pencil, Plus } from "lucide-react";
import { useState } from "react";

import { putTagged, useOpened } from "../../api/definitions.ts";
import { list } from "../../api/queries.ts";
import type { Send } from "../../api/use-change.ts";
import type { Calendar } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { YamlDialog } from "../../parts/yaml-dialog.tsx";

const EXAMPLE = '{"name":"holidays","dates":["2027-04-02"],"yearlyDates":["12-25"]}';
const SHOWN_VALUES = 8;

const pathOf = (name: string) => `calendars/${encodeURIComponent(name)}`;

/** Days and hours that schedules skip or keep. */
export function Calendars() {
  const { data, error } = useQuery(list<Calendar>("calendars"));
  const [isCreating, setCreating] = useState(false);
  const { edited, open, close, error: failure } = useOpened(pathOf);
  if (data === undefined) return <Unread title="Calendars" error={error} />;
  const save = (send: Send, { name, ...calendar }: { readonly name?: unknown }) => {
    if (typeof name !== "string" || name === "") throw new Error("name is required");
    if (edited !== undefined && name !== edited.name)
      throw new Error(
        `A calendar cannot be renamed, because schedules refer to it by name. Keep the name ${edited.name}, or create a new calendar.`,
      );
    return putTagged(send, pathOf(name), calendar, edited?.tag ?? null);
  };
  return (
    <Page
      title="Calendars"
      actions={
        <Button needs="schedules:change" look="main" onClick={() => setCreating(true)}>
          <Plus size={16} aria-hidden="true" />
          New calendar
        </Button>
      }
    >
      {failure !== undefined && <Fault error={failure} title="The calendar could not be read" />}
      {data.length === 0 ? (
        <Empty title="No calendars yet">
          <p>A calendar names days and hours that schedules skip or keep, such as holidays.</p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ name }) => name}
          columns={{ Calendar: ({ name }) => <strong>{name}</strong>, "Days and hours": summaryOf }}
          actions={({ name }) => (
            <>
              <Button
                needs="schedules:change"
                look="quiet"
                aria-label={`Edit ${name}`}
                onClick={() => open(name)}
              >
                <Pencil size={14} aria-hidden="true" />
                Edit
              </Button>
              <DeleteButton
                name={name}
                needs="schedules:change"
                consequence="This is refused while a schedule uses it."
                onDelete={(send) => send("DELETE", pathOf(name))}
              />
            </>
          )}
        />
      )}
      {(isCreating || edited !== undefined) && (
        <YamlDialog
          title={edited === undefined ? "New calendar" : `Edit ${edited.name}`}
          json={edited?.json ?? EXAMPLE}
          onSave={save}
          onClose={() => {
            setCreating(false);
            close();
          }}
          help="It can have dates, yearlyDates, weekdays and hours. Its schedules follow at once."
        />
      )}
    </Page>
  );
}

function summaryOf({ dates, yearlyDates, weekdays, hours }: Calendar): string {
  const all = [dates, yearlyDates, weekdays, hours?.map((hour) => `${hour}:00`)].flatMap(
    (values) => values ?? [],
  );
  const more = all.length > SHOWN_VALUES ? ` and ${all.length - SHOWN_VALUES} more` : "";
  return all.slice(0, SHOWN_VALUES).join(", ") + more;
}
