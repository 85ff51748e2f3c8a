import type { AppEvent } from "../../gen/api.ts";
import { StateMark } from "../../parts/state-mark.tsx";

type Counts = Pick<AppEvent, "quarantinedCount" | "pendingCount" | "subscriberCount">;

/** The most urgent state of an event. Nothing if it needs no attention. */
export function EventMark({ event }: { readonly event: Counts }) {
  if (event.quarantinedCount > 0) return <StateMark state="quarantined" />;
  if (event.pendingCount > 0) return <StateMark state="pending" />;
  return event.subscriberCount === 0 && <StateMark state="untaken" />;
}
