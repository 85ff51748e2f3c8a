import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useParams, useSearch } from "@tanstack/react-router";

import { useLacks } from "../../api/identity.ts";
import { webhookDeliveries, webhooks } from "../../api/webhooks.ts";
import type { Webhook, WebhookDelivery } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Copy } from "../../parts/copy.tsx";
import { ListTable, ShowMore } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { FactList, Page, Section, Unread } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { EventMark } from "../app-events/event-mark.tsx";
import { WorkLink } from "../work-link.tsx";
import jobs from "../jobs/jobs.module.css";
import { SCHEME_NAMES, targetText } from "./webhook-words.ts";
import styles from "./webhooks.module.css";

const OUTCOMES = ["accepted", "ignored", "discarded", "failed", "rejected"] as const;

/** What a webhook does, and what became of its deliveries. */
export function WebhookScreen() {
  const { name } = useParams({ from: "/webhooks/$name" });
  const { data, error } = useQuery(webhooks);
  if (data === undefined) return <Unread title={name} error={error} />;
  const webhook = data.find((one) => one.name === name);
  return (
    <Page title={name} above={<Link to="/webhooks">Webhooks</Link>}>
      {webhook === undefined ? (
        <Empty title="No webhook has this name">
          <p>It may have been deleted, or be in another namespace.</p>
        </Empty>
      ) : (
        <>
          <Definition webhook={webhook} />
          <Deliveries name={name} />
        </>
      )}
    </Page>
  );
}

function Definition({ webhook }: { readonly webhook: Webhook }) {
  const code = (text: string | null) => text && <code>{visibleText(text)}</code>;
  const facts = {
    Scheme: SCHEME_NAMES[webhook.scheme],
    Target:
      webhook.emit === null ? (
        targetText(webhook)
      ) : (
        <Link to="/app-events" search={{ name: webhook.emit }}>
          {targetText(webhook)}
        </Link>
      ),
    Secrets: webhook.secrets.join(", "),
    Filter: code(webhook.filter),
    "Run id": code(webhook.runId),
    "Correlation id": code(webhook.correlationId),
    Tag: code(webhook.tag),
    "Idempotency key": code(webhook.idempotencyKey),
  };
  return (
    <>
      <p className={styles.pair}>
        <code>{webhook.url}</code>
        <Copy text={webhook.url} what="the URL" />
      </p>
      <FactList facts={facts} />
    </>
  );
}

function Deliveries({ name }: { readonly name: string }) {
  const search = useSearch({ from: "/webhooks/$name" });
  const navigate = useNavigate({ from: "/webhooks/$name" });
  const outcome = OUTCOMES.find((one) => one === search.outcome);
  const query = useInfiniteQuery(webhookDeliveries(name, { outcome }));
  const deliveries = query.data?.pages.flatMap(({ items }) => items);
  return (
    <Section
      title="Deliveries"
      beside={
        <Select
          className={jobs.select}
          aria-label="Outcome"
          value={outcome ?? ""}
          options={[["", "Any outcome"], ...OUTCOMES]}
          onChange={(value) =>
            void navigate({ search: value === "" ? {} : { outcome: value }, replace: true })
          }
        />
      }
    >
      {deliveries === undefined ? (
        query.error !== null && <Fault error={query.error} title="This could not be read" />
      ) : deliveries.length === 0 ? (
        <Empty title={outcome === undefined ? "No deliveries" : `No ${outcome} deliveries`}>
          <p>Requests to the URL above are listed for 31 days, without their bodies.</p>
        </Empty>
      ) : (
        <ListTable
          rows={deliveries}
          keyOf={({ at }, index) => `${at} ${index}`}
          columns={COLUMNS}
        />
      )}
      <ShowMore query={query} />
    </Section>
  );
}

function Effect({ delivery }: { readonly delivery: WebhookDelivery }) {
  const { outcome, jobId, runId, event } = delivery;
  const isEventHidden = useLacks("app_events:read");
  if (outcome === "failed") return "Nothing. The sender must send it again.";
  if (event !== null) {
    return (
      <>
        <Link to="/app-events/event" search={{ name: event.name, id: event.id }} data-row>
          App event {visibleText(event.name)}
        </Link>{" "}
        <EventMark event={event} />
      </>
    );
  }
  if (outcome === "accepted" && (jobId ?? runId) === null)
    return isEventHidden ? "An app event" : "An app event, which was deleted";
  return <WorkLink jobId={jobId} runId={runId} />;
}

const COLUMNS = {
  Delivery: ({ deliveryId, outcome, error }: WebhookDelivery) => (
    <>
      {visibleText(deliveryId ?? (outcome === "rejected" ? "Unverified request" : "No id"))}
      {error !== null && <div className={table.small}>{visibleText(error)}</div>}
    </>
  ),
  Outcome: ({ outcome }: WebhookDelivery) => <StateMark state={outcome} />,
  "Led to": (delivery: WebhookDelivery) => <Effect delivery={delivery} />,
  // The server only samples rejected requests.
  Attempts: ({ attemptCount, outcome }: WebhookDelivery) => (
    <span className={table.noWrap}>
      {outcome === "rejected" && "at least "}
      {attemptCount === 1 ? "1 attempt" : `${attemptCount} attempts`}
    </span>
  ),
  Latest: ({ at }: WebhookDelivery) => <Time at={at} />,
};
