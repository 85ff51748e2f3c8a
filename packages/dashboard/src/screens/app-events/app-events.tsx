import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { type SubmitEvent, useEffect, useState } from "react";

import { appEvents, deleteAppEvents, deliveriesOf } from "../../api/app-events.ts";
import { MANUAL } from "../../api/client.ts";
import type { AppEvent } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { textsOf } from "../../run/run-address.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { ListTable, ShowMore } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import jobs from "../jobs/jobs.module.css";
import search from "../search/search.module.css";
import { actionText } from "./action-text.ts";
import { EventMark } from "./event-mark.tsx";
import { DeleteButton } from "../../parts/form-dialog.tsx";

const SELECTIONS = ["untaken", "quarantined", "pending"] as const;
const SHOWN_EFFECTS = 3;

/** The events of the application, newest first, each with what it caused. */
export function AppEvents() {
  const filter = useSearch({ from: "/app-events" });
  const name = filter.name || undefined;
  const only = SELECTIONS.find((one) => one === filter.only);
  const query = useInfiniteQuery(appEvents(name, only));
  const events = query.data?.pages.flatMap(({ items }) => items);
  const isFiltered = name !== undefined || only !== undefined;
  if (events === undefined && query.error !== null && !isFiltered)
    return <Unread title="App events" error={query.error} />;
  return (
    <Page
      title="App events"
      actions={
        name !== undefined &&
        only === undefined &&
        Boolean(events?.length) && (
          <DeleteButton
            name={`all events named ${name}`}
            needs="jobs:delete"
            consequence="Events that a delivery or unfinished work still needs stay in the list. The jobs and runs that the events have started stay too."
            onDelete={(send) => deleteAppEvents(send, name)}
          />
        )
      }
    >
      <Filters name={name ?? ""} only={only ?? ""} />
      {events === undefined ? (
        query.error !== null && <Fault error={query.error} title="This could not be read" />
      ) : events.length > 0 ? (
        <ListTable rows={events} keyOf={(event) => `${event.name} ${event.id}`} columns={COLUMNS} />
      ) : isFiltered ? (
        <Empty title="No app event matches">
          <Link to="/app-events">Show all events</Link>
        </Empty>
      ) : (
        <Empty title="No app events yet">
          <p>
            An <a href={`${MANUAL}app-events.html`}>app event</a> starts every task and function
            that subscribes to it. Give a task <code>on: "order.placed"</code>, then call{" "}
            <code>client.emit</code> or run:
          </p>
          <code>{`baton emit order.placed '{"id": 42}'`}</code>
        </Empty>
      )}
      <ShowMore query={query} />
    </Page>
  );
}

function Filters({ name, only }: { readonly name: string; readonly only: string }) {
  const navigate = useNavigate({ from: "/app-events" });
  const [text, setText] = useState(name);
  useEffect(() => setText(name), [name]);
  const apply = (selection: string) => {
    const filter = textsOf({ name: text.trim(), only: selection }, ["name", "only"]);
    void navigate({ search: filter, replace: true });
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    apply(only);
  };
  return (
    <form role="search" onSubmit={submit} className={jobs.filters}>
      <div className={jobs.line}>
        <div className={search.field}>
          <input
            type="search"
            data-search
            aria-label="Event name"
            placeholder="Exact name, such as order.placed"
            value={text}
            onChange={(event) => setText(event.target.value)}
            spellCheck={false}
          />
          <Button type="submit">Filter</Button>
        </div>
        <Select
          className={jobs.select}
          aria-label="State"
          value={only}
          options={[["", "Any state"], ...SELECTIONS]}
          onChange={apply}
        />
      </div>
    </form>
  );
}

const COLUMNS = {
  Event: ({ name, id }: AppEvent) => (
    <>
      <Link to="/app-events/event" search={{ name, id }} className={table.rowLink} data-row>
        {visibleText(name)}
      </Link>
      <div className={table.small}>{visibleText(id)}</div>
    </>
  ),
  Effects: (event: AppEvent) =>
    event.subscriberCount === 0 ? "Matched nothing" : <Effects event={event} />,
  Attention: (event: AppEvent) => <EventMark event={event} />,
  Emitted: ({ at }: AppEvent) => <Time at={at} />,
};

function Effects({ event }: { readonly event: AppEvent }) {
  const { data = [] } = useQuery(deliveriesOf(event));
  const shown = data.filter(({ state }) => state !== "unmatched").slice(0, SHOWN_EFFECTS);
  const otherCount = event.subscriberCount - shown.length;
  if (shown.length === 0)
    return otherCount === 1 ? "1 delivery" : `${numberText(otherCount)} deliveries`;
  const texts = shown.map((delivery) =>
    delivery.state === "delivered"
      ? actionText(delivery, "past")
      : `${actionText(delivery)}: ${delivery.state}`,
  );
  if (otherCount > 0) texts.push(`${numberText(otherCount)} more`);
  return texts.join(" · ");
}
