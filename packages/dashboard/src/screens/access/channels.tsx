import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Pencil } from "lucide-react";

import { get, parse } from "../../api/client.ts";
import { putTagged, useOpened } from "../../api/definitions.ts";
import { pagesOf, SLOW_POLL_MS, type ItemPage } from "../../api/pages.ts";
import type { Channels, Delivery } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { ChangeButton } from "../../parts/change-button.tsx";
import { ListTable, ShowMore } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { YamlDialog } from "../../parts/yaml-dialog.tsx";

const EXAMPLE = JSON.stringify({
  channels: [{ name: "ops", kind: "slack", url: "https://hooks.slack.com/services/…" }],
  rules: [{ name: "failures", events: ["job_dead", "run_failed"], channels: ["ops"] }],
});

/** Where notifications go, which events cause them, and what became of them. */
export function ChannelsScreen() {
  const { data, error } = useQuery({
    queryKey: ["channels"],
    queryFn: ({ signal }) => get<Channels>("channels", { signal }),
  });
  const { edited, open, close, error: failure } = useOpened(() => "channels");
  if (data === undefined) return <Unread title="Channels" error={error} />;
  return (
    <Page
      title="Channels"
      actions={
        <Button needs="channels:change" look="main" onClick={() => open("")}>
          <Pencil size={16} aria-hidden="true" />
          Edit channels and rules
        </Button>
      }
    >
      {failure !== undefined && <Fault error={failure} title="That did not work" />}
      {data.channels.length === 0 ? (
        <Empty title="No channels yet">
          <p>
            A channel sends dead jobs and failed runs to a chat, a mailbox, a phone or a webhook.
          </p>
        </Empty>
      ) : (
        <ListTable
          rows={data.channels}
          keyOf={({ name = "" }) => name}
          columns={{
            Channel: ({ name }) => <strong>{name}</strong>,
            Kind: ({ kind }) => kind,
            Rules: ({ name = "" }) =>
              rulesText(data.rules.filter(({ channels }) => channels?.includes(name))),
          }}
          actions={({ name = "" }) => (
            <ChangeButton
              needs="channels:change"
              look="quiet"
              aria-label={`Send a test to ${name}`}
              onPress={(send) => send("POST", `channels/${encodeURIComponent(name)}/test`)}
            >
              Send a test
            </ChangeButton>
          )}
        />
      )}
      <Deliveries />
      {edited !== undefined && (
        <YamlDialog
          title="Channels and rules"
          json={parse<Channels>(edited.json).channels.length === 0 ? EXAMPLE : edited.json}
          help="What you remove is deleted. Passwords and chat URLs are not shown, and stay as they are unless you give new ones."
          onSave={(send, value) => putTagged(send, "channels", value, edited.tag)}
          onClose={close}
        />
      )}
    </Page>
  );
}

function rulesText(rules: Channels["rules"]): string {
  return (
    rules
      .map(({ name, events = [] }) => `${name} (${events.join(", ").replaceAll("_", " ")})`)
      .join("; ") || "no rule"
  );
}

function Deliveries() {
  const query = useInfiniteQuery(
    pagesOf<ItemPage<Delivery>>(["deliveries"], "deliveries", {}, SLOW_POLL_MS),
  );
  const deliveries = query.data?.pages.flatMap(({ items }) => items) ?? [];
  if (deliveries.length === 0) return null;
  return (
    <Section title="Deliveries">
      <ListTable
        rows={deliveries}
        keyOf={({ at }, index) => `${at} ${index}`}
        columns={{
          Message: ({ title, error }) => (
            <>
              {visibleText(title)}
              {error !== null && <div className={table.small}>{visibleText(error)}</div>}
            </>
          ),
          Channel: ({ channel, recipient }) =>
            visibleText([channel, recipient].filter(Boolean).join(", ")),
          Outcome: ({ outcome }) => <StateMark state={outcome} />,
          Attempt: ({ attempt }) => `attempt ${attempt}`,
          Time: ({ at }) => <Time at={at} />,
        }}
      />
      <ShowMore query={query} />
    </Section>
  );
}
