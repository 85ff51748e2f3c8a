/** The words for the relations of a job or run, in the CLI and the dashboard. */

export function batchText({
  size,
  failedCount,
}: {
  readonly size: number;
  readonly failedCount: number;
}): string {
  if (size === 1) return "Alone in its batch.";
  if (failedCount === size)
    return `Its whole batch of ${size} failed; another item may be the cause.`;
  return `In a batch of ${size}${failedCount === 0 ? "" : `, of which ${failedCount} failed`}.`;
}

interface Starter {
  readonly kind: string;
  readonly name?: string | null | undefined;
  readonly deliveryId?: string | null | undefined;
}

/** The start of a sentence, to which the caller appends the starter's name, if it has one. */
export function starterText({ kind, name, deliveryId }: Starter): string {
  if (!name) return `Started by a ${kind} that was deleted`;
  return `Started by ${deliveryId ? `the delivery ${JSON.stringify(deliveryId)} to ` : ""}the ${kind}`;
}

interface Delivered {
  readonly action: string;
  readonly state: string;
  readonly signal?: string | null | undefined;
}

/** The start of a sentence, to which the caller appends the event's name. */
export function deliveryText({ action, state, signal }: Delivered): string {
  if (state === "delivered" && action === "start") return "Started by the app event";
  const what = action === "signal" ? `Signal ${signal}` : action === "start" ? "Start" : "Cancel";
  return `${what}${state === "delivered" ? "" : ` (${state})`} from the app event`;
}
