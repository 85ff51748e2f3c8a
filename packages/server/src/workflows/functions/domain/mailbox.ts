/** What the state of a run says about its messages. A run that uses none has no mailbox, and pays no statement for them. */

export interface Mailbox {
  /** The number and the total size of the unread messages. */
  readonly count: number;
  readonly bytes: number;
  readonly lastArrival?: number;
  /** The arrivals of the messages that have gone to a later run of its key, and of which its history has copies. */
  readonly forwarded?: readonly number[];
  /** A function has asked or joined the run. */
  readonly isAwaited?: boolean;
  /** The sizes of its published values. */
  readonly published?: readonly (readonly [name: string, bytes: number])[];
}

export const EMPTY_MAILBOX: Mailbox = { count: 0, bytes: 0 };

/** The limits of a run's unread messages. */
export const MAILBOX_COUNT_MAX = 10_000;
export const MAILBOX_BYTES_MAX = 64 * 1024 * 1024;

/** The hint for those who wait for one reply; without `arrival`, for any reply of the run. */
export function replyHint(runId: string, arrival?: number): string {
  return `${runId} ${arrival ?? "all"}`;
}
