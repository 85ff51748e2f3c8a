import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { webhookDeliveries, webhooks } from "../../api/webhooks.ts";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { SCHEME_NAMES, targetText } from "./webhook-words.ts";
import styles from "./webhooks.module.css";

/** Each of up to 100 rows polls for itself. */
const LATEST_POLL_MS = 30_000;

/** The incoming webhooks, each with its latest delivery. */
export function Webhooks() {
  const { data, error } = useQuery(webhooks);
  if (data === undefined) return <Unread title="Webhooks" error={error} />;
  return (
    <Page title="Webhooks">
      {data.length === 0 ? (
        <Empty title="No webhooks yet">
          <p>
            A webhook turns signed requests from Stripe, GitHub and others into jobs, runs, signals
            or app events. Create one with <code>baton webhooks put</code>.
          </p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ name }) => name}
          columns={{
            Webhook: ({ name }) => (
              <Link to="/webhooks/$name" params={{ name }} className={table.rowLink} data-row>
                {name}
              </Link>
            ),
            Scheme: ({ scheme }) => SCHEME_NAMES[scheme],
            Target: targetText,
            "Latest delivery": ({ name }) => <LatestDelivery name={name} />,
          }}
        />
      )}
    </Page>
  );
}

function LatestDelivery({ name }: { readonly name: string }) {
  const { data, error } = useInfiniteQuery(webhookDeliveries(name, { limit: 1 }, LATEST_POLL_MS));
  if (data === undefined) return error === null ? null : "could not be read";
  const latest = data.pages[0]?.items[0];
  if (latest === undefined) return "no deliveries";
  return (
    <span className={styles.pair}>
      <StateMark state={latest.outcome} />
      <Time at={latest.at} />
    </span>
  );
}
