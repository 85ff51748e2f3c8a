/** What the row of a job says about its batch. It is among the job's options, so other jobs pay nothing for it. */
export interface Membership {
  /** Random, in base64url. */
  readonly id: string;
  /** The attempt that ran in the batch. A later one can have run alone. */
  readonly attempt: number;
  /** Items in the batch. */
  readonly size: number;
  /** Those of the job's permits that the batch holds for all its items. */
  readonly permits?: Readonly<Record<string, number>> | undefined;
  /** It runs alone because its key has no value that the server can read. */
  readonly lacksKey?: true | undefined;
}

/** The batch of a running attempt. */
export function batchOf(job: {
  readonly attempt: number;
  readonly options?: { readonly batch?: Membership | undefined } | null | undefined;
}): Membership | undefined {
  const batch = job.options?.batch;
  return batch?.attempt === job.attempt ? batch : undefined;
}

/** Uniform in [0, 1), and the same for all items: with a jitter of their own, they would return one by one. */
export function jitterOf({ id }: Membership): number {
  return Buffer.from(id, "base64url").readUInt32BE() / 2 ** 32;
}
