import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { RotateCw } from "lucide-react";

import {
  appEvent,
  deleteAppEvent,
  dismissAppEvent,
  replayAppEvent,
  retryAppEvent,
} from "../../api/app-events.ts";
import { isGone } from "../../api/client.ts";
import { useLacks } from "../../api/identity.ts";
import { useChange } from "../../api/use-change.ts";
import { webhooks } from "../../api/webhooks.ts";
import type { AppEvent, AppEventDelivery } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { ChangeFault } from "../../parts/change-button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { JsonView } from "../../parts/json-view.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty, Note } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import page from "../../parts/page.module.css";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { ExactTime } from "../../parts/time.tsx";
import { WorkLink } from "../work-link.tsx";
import { actionText } from "./action-text.ts";
import { EventMark } from "./event-mark.tsx";

/** An app event with its deliveries and its payload. */
export function AppEventScreen() {
  const { name = "", id = "" } = useSearch({ from: "/app-events/event" });
  const { data, error } = useQuery(appEvent({ name, id }));
  const isHidden = useLacks("payloads:read");
  const navigate = useNavigate();
  const above = <Link to="/app-events">App events</Link>;
  if (isGone(error)) {
    return (
      <Page title="App event" above={above}>
        <Empty title="No app event has this name and id">
          <p>Retention may have deleted it, or it may be in another namespace.</p>
        </Empty>
      </Page>
    );
  }
  if (data === undefined) return <Unread title="App event" error={error} />;
  const { event, payload = "null" } = data;
  const blocked = event.blockedKeys.map(({ limit, key }) =>
    key ? `key ${key} of ${limit}` : limit,
  );
  const facts = {
    Id: <code>{visibleText(event.id)}</code>,
    Emitted: <ExactTime at={event.at} />,
    By: event.emittedBy !== "" && <Emitter event={event} />,
    Subscribers: numberText(event.subscriberCount),
    Pending: event.pendingCount > 0 && numberText(event.pendingCount),
    Blocks: blocked.length > 0 && <Link to="/limits">{visibleText(blocked.join(", "))}</Link>,
  };
  return (
    <Page
      title={visibleText(event.name)}
      above={above}
      beside={<EventMark event={event} />}
      actions={
        <DeleteButton
          name="this event"
          needs="jobs:delete"
          consequence="Its payload and deliveries are deleted. The jobs and runs that it has started stay."
          onDelete={(send) =>
            deleteAppEvent(send, event).then(() => navigate({ to: "/app-events" }))
          }
        />
      }
    >
      {event.subscriberCount === 0 && <Untaken key={`${name} ${id}`} event={event} />}
      {event.quarantinedCount > 0 && <Quarantine key={`${name} ${id}`} event={event} />}
      <FactList facts={facts} />
      <Section title="Payload">
        {isHidden ? (
          <p>You need the permission payloads:read to see the payload, keys and errors.</p>
        ) : (
          <JsonView text={payload} what="payload" />
        )}
      </Section>
      <Deliveries event={event} />
    </Page>
  );
}

function Untaken({ event }: { readonly event: AppEvent }) {
  const replay = useChange();
  return (
    <Note look="warning" title="This event started, cancelled and signalled nothing">
      <p role="status">
        {replay.status === "done" && "The replay matched nothing either. "}
        The event matched no <Link to="/subscriptions">subscription</Link> and no unfinished run.
        Check the names, filters and keys. A replay delivers the event once to the subscriptions
        that exist now.
      </p>
      <div className={page.actions}>
        <Button
          needs="app_events:change"
          disabled={replay.isBusy}
          onClick={() => replay.start((send) => replayAppEvent(send, event))}
        >
          <RotateCw size={16} aria-hidden="true" />
          Replay
        </Button>
      </div>
      <ChangeFault change={replay} />
    </Note>
  );
}

function Quarantine({ event }: { readonly event: AppEvent }) {
  const retry = useChange();
  const count = event.quarantinedCount;
  const subject = count === 1 ? "1 delivery is" : `${numberText(count)} deliveries are`;
  return (
    <Note look="bad" title={`${subject} quarantined`}>
      <p role="status">
        {retry.status === "done" && "The retry was refused too. "}
        Fix the cause, then retry. Other deliveries are not repeated.
      </p>
      <div className={page.actions}>
        <Button
          needs="app_events:change"
          look="main"
          aria-keyshortcuts="a"
          disabled={retry.isBusy}
          onClick={() => retry.start((send) => retryAppEvent(send, event))}
        >
          <RotateCw size={16} aria-hidden="true" />
          Retry
        </Button>
        <DeleteButton
          verb="Dismiss"
          name="the quarantined deliveries"
          needs="app_events:change"
          consequence="They will never start, cancel or signal anything. This cannot be undone."
          onDelete={(send) => dismissAppEvent(send, event)}
        />
      </div>
      <ChangeFault change={retry} />
    </Note>
  );
}

function Deliveries({ event: { deliveries, subscriberCount } }: { readonly event: AppEvent }) {
  if (deliveries.length === 0) return null;
  const otherCount =
    subscriberCount - deliveries.filter(({ state }) => state !== "unmatched").length;
  return (
    <Section title="Deliveries" beside={otherCount > 0 && `${numberText(otherCount)} not shown`}>
      <ListTable rows={deliveries} keyOf={(_, index) => String(index)} columns={COLUMNS} />
    </Section>
  );
}

const COLUMNS = {
  Action: (delivery: AppEventDelivery) => {
    const { key, state, errorCode, error } = delivery;
    const reason =
      state === "unmatched"
        ? "No unfinished run had the key."
        : [errorCode, error].filter(Boolean).join(": ");
    return (
      <>
        {actionText(delivery)}
        {key !== null && ` with the key ${visibleText(key)}`}
        {reason !== "" && <div className={table.small}>{visibleText(reason)}</div>}
      </>
    );
  },
  State: ({ state }: AppEventDelivery) => <StateMark state={state} />,
  "Job or run": ({ jobId, runId }: AppEventDelivery) => <WorkLink jobId={jobId} runId={runId} />,
};

/** An API key can have the name `webhook:<name>` too, so this links only to a webhook that emits such events. */
function Emitter({ event: { name, emittedBy } }: { readonly event: AppEvent }) {
  const enabled = !useLacks("webhooks:read") && emittedBy.startsWith("webhook:");
  const { data = [] } = useQuery({ ...webhooks, refetchInterval: false, enabled });
  const webhook = data.find((one) => `webhook:${one.name}` === emittedBy && one.emit === name);
  if (webhook === undefined) return visibleText(emittedBy);
  return (
    <Link to="/webhooks/$name" params={{ name: webhook.name }}>
      the webhook {webhook.name}
    </Link>
  );
}
