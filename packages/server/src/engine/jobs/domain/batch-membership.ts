/** The batch of a running attempt. */
export interface Membership {
  /** Random, in base64url. */
  readonly id: string;
  /** Items in the batch. */
  readonly size: number;
  /** The permits that the batch has taken once for all its items, and not for each job. */
  readonly permits?: Readonly<Record<string, number>> | undefined;
  /** The job runs alone, because the server cannot read the value of its batch key. */
  readonly lacksKey?: true | undefined;
  /** The job follows another item of the batch in an ordered key. */
  readonly followsItem?: true | undefined;
}

/**
 * The jitter of a retry: uniform in [0, 1), and the same for all items of a batch. If each item had its own, their retries would become
 * due at different times, and the batch would fall apart.
 */
export function jitterOf({ id }: Membership): number {
  return Buffer.from(id, "base64url").readUInt32BE() / 2 ** 32;
}
