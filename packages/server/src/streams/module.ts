/** Streams: the chunks that handlers and steps write while they run, and the progress of steps. */
import { LOWEST_ID } from "../base/job-id.ts";
import { SWEEP_BATCH_MAX } from "../base/limits.ts";
import type { Db } from "../db/db.ts";
import { untilDone } from "../engine/background/dispatch/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import { Appends } from "./dispatch/appends.ts";
import { Readers } from "./dispatch/readers.ts";
import { STREAMS } from "./operations/streams.ts";
import { streamOwners, streamPrune } from "./store/stream-read.ts";
import type { AppendParts } from "./transactions/append-alone.ts";

export function streamModule(
  { core, dependencies }: Engine,
  programs: AppendParts["programs"],
): Module {
  const { db, lease, onError } = core;
  const readers = new Readers(db, () => lease.hasOthers);
  const appends = new Appends({
    ...{ db, onError, programs },
    onReset: (ownerId, name) => readers.publish(ownerId, name),
    onAppended: ({ stream, chunks, progress }, { owner_id: ownerId, source, position: last }) => {
      if (progress !== undefined) dependencies.announce({ changedJobIds: [ownerId] });
      if (last === null || chunks.length === 0) return;
      readers.publish(ownerId, stream, { position: last - chunks.length + 1, source, chunks });
    },
  });
  return {
    operations: provide(STREAMS, { ...dependencies, appends, readers }),
    prune: (pruned) => ({ stream: () => pruneStreams(pruned) }),
    stop: () => appends.idle(),
  };
}

/** Deletes the streams of jobs and runs that are gone. */
export async function pruneStreams(db: Db): Promise<void> {
  for (let afterId: string | undefined = LOWEST_ID; afterId !== undefined;) {
    const owners = await streamOwners(db, afterId, SWEEP_BATCH_MAX);
    const ids = owners.filter((owner) => owner.is_gone).map(({ id }) => id);
    afterId = owners.at(-1)?.id;
    if (ids.length === 0) continue;
    // Owners are found by their writers, so those are deleted last. After a failure, the next pass then finds what is left.
    for (const table of ["stream_entry", "stream", "stream_writer"] as const)
      await untilDone((limit) => streamPrune(db, table, ids, limit));
  }
}
