import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { appSubscriptions, deleteAppSubscription } from "../../api/app-events.ts";
import type { AppSubscription } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { actionText } from "./action-text.ts";

/** What app events start, cancel and signal. */
export function Subscriptions() {
  const { data, error } = useQuery(appSubscriptions);
  if (data === undefined) return <Unread title="Subscriptions" error={error} />;
  return (
    <Page title="Subscriptions">
      {data.length === 0 ? (
        <Empty title="No subscriptions yet">
          <p>
            Give a task or function <code>on: "order.placed"</code> and start its worker, or run{" "}
            <code>baton app-events subscribe</code>.
          </p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ id }) => id}
          columns={COLUMNS}
          actions={(one) => (
            <DeleteButton
              name={`“${actionText(one)}” on ${one.event}`}
              needs="app_events:change"
              consequence={consequenceOf(one)}
              onDelete={(send) => deleteAppSubscription(send, one.id)}
            />
          )}
        />
      )}
    </Page>
  );
}

function consequenceOf({ action }: AppSubscription): string {
  const effect =
    action === "start"
      ? "Later events will not start it."
      : "New runs will not get these events. Unfinished runs still do.";
  return `${effect} If your code declares the subscription, this overrides it.`;
}

const code = (text: string) => <code>{visibleText(text)}</code>;

const COLUMNS = {
  Event: ({ event }: AppSubscription) => (
    <Link to="/app-events" search={{ name: event }} data-row>
      {visibleText(event)}
    </Link>
  ),
  Action: (subscription: AppSubscription) => (
    <>
      {actionText(subscription)}
      {subscription.options instanceof Object && (
        <div className={table.small}>{code(JSON.stringify(subscription.options))}</div>
      )}
    </>
  ),
  Condition: ({ filter, key, runKey }: AppSubscription) => (
    <>
      {filter !== null && <div>{code(filter)}</div>}
      {key !== null && runKey !== null && (
        <div>
          {code(key)} equals {code(runKey)}
        </div>
      )}
    </>
  ),
  Source: ({ id, source, isUndeclared }: AppSubscription) => (
    <>
      {source !== null && <div className={table.words}>{visibleText(source)}</div>}
      <OverrideMark kind="subscription" name={id} />
      {isUndeclared && (
        <>
          <StateMark state="undeclared" />
          <div className={table.small}>
            This subscription still applies, but its last worker declares it differently, or not at
            all.
          </div>
        </>
      )}
    </>
  ),
};
