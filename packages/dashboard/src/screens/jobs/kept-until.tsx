import { useQuery } from "@tanstack/react-query";
import { serverNow } from "../../api/client.ts";
import { settings } from "../../api/queries.ts";
import { ExactTime } from "../../parts/time.tsx";

const DAY_MS = 24 * 60 * 60_000;
const UUID_V7 = /^([\da-f]{8})-([\da-f]{4})-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/i;

interface KeptUntilProps {
  readonly id: string;
  readonly what: "job" | "run" | "change";
}

/** Says of an id that is not found until when its job or run was kept. Ids hold the time at which they were made. */
export function KeptUntil({ id, what }: KeptUntilProps) {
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
        The id is from {madeAt}, and {what}s of that time are still kept. It may belong to another
        namespace or to another Baton.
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
