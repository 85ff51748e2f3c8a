/** An owner of jobs that writes down what it hears, in the transaction in which it hears it. */
import { randomUUID } from "node:crypto";

import type { Database, Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { FinalState, Owner } from "../../src/engine/jobs/domain/job.ts";
import { NO_EFFECTS } from "../../src/engine/jobs/transactions/effects.ts";
import type { EndedJob, JobOwner } from "../../src/engine/jobs/transactions/job-owner.ts";

/** What an owner heard of the end of one job. */
export interface Reaction {
  readonly state: FinalState;
  /** The code of the failure, when its own reaction had thrown. */
  readonly failure: string | null;
  /** Whether the job ended in the same transaction. */
  readonly is_together: boolean;
}

export interface PlayedOwner extends JobOwner {
  /** A new owner. @param isFaulty its reactions write something, and then fail in the database */
  anOwner(isFaulty?: boolean): Promise<Owner>;
  /** All that was heard of a job. */
  heardOf(jobId: string): Promise<readonly Reaction[]>;
  /** How many reactions there were to jobs that have not ended, and how many ended without one. */
  differences(): Promise<number>;
}

/** @see PlayedOwner */
export async function aJobOwner(db: Database): Promise<PlayedOwner> {
  const faulty = new Set<string>();
  await db.query(sql`create table baton.played_owner (id uuid primary key)`);
  await db.query(sql`
    create table baton.reaction (
      owner_id uuid, job_id uuid, state baton.job_state, failure text,
      transaction bigint default pg_current_xact_id()::text::bigint)`);
  const note = async (tx: Db, jobs: readonly EndedJob[], failure: string | null): Promise<void> => {
    for (const { owner, jobId, state } of jobs) {
      await tx.query(sql`
        insert into baton.reaction (owner_id, job_id, state, failure)
        values (${owner.id}, ${jobId}, ${state}, ${failure})`);
    }
  };
  return {
    lock: async (tx, ownerIds) => {
      await tx.query(sql`
        select from baton.played_owner where id = any(${ownerIds}::uuid[]) order by id for update`);
    },
    react: async (tx, jobs) => {
      await note(tx, jobs, null);
      if (jobs.some(({ owner }) => faulty.has(owner.id))) await tx.query(sql`select 1 / 0`);
      return NO_EFFECTS;
    },
    fail: async (tx, jobs, failure) => {
      await note(tx, jobs, failure.code);
      return NO_EFFECTS;
    },
    anOwner: async (isFaulty = false) => {
      const id = randomUUID();
      await db.query(sql`insert into baton.played_owner (id) values (${id})`);
      if (isFaulty) faulty.add(id);
      return { kind: "run", id, step: 1, branch: undefined };
    },
    heardOf: (jobId) =>
      db.query<Reaction>(sql`
        select reaction.state, reaction.failure,
               exists (select from baton.event
                        where event.kind::text = reaction.state::text and job_ids @> array[${jobId}::uuid]
                          and event.sequence / 64 = reaction.transaction) as is_together
          from baton.reaction
         where reaction.job_id = ${jobId}`),
    differences: async () => {
      const [row] = await db.query<{ count: number }>(sql`
        select count(*) as count
          from (select id from baton.job_finished where run_id is not null) as ended
          full join baton.reaction on reaction.job_id = ended.id
         where ended.id is null or reaction.job_id is null`);
      return row?.count ?? 0;
    },
  };
}
