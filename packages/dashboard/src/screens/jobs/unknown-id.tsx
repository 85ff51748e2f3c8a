import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { serverNow } from "../../api/client.ts";
import { settings } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { Empty } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import { ExactTime } from "../../parts/time.tsx";

const DAY_MS = 24 * 60 * 60_000;
const UUID_V7 = /^([\da-f]{8})-([\da-f]{4})-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/i;

const KINDS = {
  job: { noun: "job", list: "Jobs", to: "/jobs" },
  run: { noun: "run", list: "Runs", to: "/runs" },
  change: { noun: "bulk change", list: "Bulk changes", to: "/bulk" },
} as const;

interface UnknownIdProps {
  readonly id: string;
  readonly what: keyof typeof KINDS;
}

/** The page for an id that is not found. */
export function UnknownId({ id, what }: UnknownIdProps) {
  const { noun, list, to } = KINDS[what];
  return (
    <Page title={`No such ${noun}`} above={<Link to={to}>{list}</Link>}>
      <Empty title={`There is no ${noun} with this id`}>
        <p>
          <code>{visibleText(id)}</code>
        </p>
        <KeptUntil id={id} what={what} />
      </Empty>
    </Page>
  );
}

/** Says of an id that is not found until when its job or run was kept. Ids hold the time at which they were made. */
function KeptUntil({ id, what }: UnknownIdProps) {
  const { data } = useQuery(settings);
  const [, high, low] = UUID_V7.exec(id) ?? [];
  if (high === undefined || low === undefined) return <p>No {what} has an id of this form.</p>;
  if (data === undefined) return null;
  const { finishedDays, deadDays } = data;
  const days = what === "job" ? finishedDays : Math.max(finishedDays, deadDays);
  const madeAtMs = Number.parseInt(high + low, 16);
  const untilMs = madeAtMs + days * DAY_MS;
  const madeAt = <ExactTime at={new Date(madeAtMs).toISOString()} />;
  if (untilMs > serverNow()) {
    return (
      <p>
        It has been deleted, by a person or because it had a retention of its own, or it is not in
        this namespace. The id is from {madeAt}, and other {what}s of that time are still kept.
      </p>
    );
  }
  return (
    <p>
      It was created at {madeAt} and kept until <ExactTime at={new Date(untilMs).toISOString()} />{" "}
      or later: {what}s stay for {days} days after their end
      {what === "job" && `, dead ones for ${deadDays} days`}.
    </p>
  );
}
