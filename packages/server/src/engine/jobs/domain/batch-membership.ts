/** The batch of a running attempt. */
export interface Membership {
  /** Random, in base64url. */
  readonly id: string;
  /** Items in the batch. */
  readonly size: number;
  /** Those of the job's permits that the batch holds for all its items. */
  readonly permits?: Readonly<Record<string, number>> | undefined;
  /** It runs alone because its key has no value that the server can read. */
  readonly lacksKey?: true | undefined;
  /** It follows another item in an ordered key. */
  readonly followsItem?: true | undefined;
}

/** Uniform in [0, 1), and the same for all items: with a jitter of their own, they would return one by one. */
export function jitterOf({ id }: Membership): number {
  return Buffer.from(id, "base64url").readUInt32BE() / 2 ** 32;
}
