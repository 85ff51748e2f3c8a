/** Expressions about the batch of a running row called `job`. */
import { sql, type Statement } from "../../../db/sql.ts";

/** Its `Membership`, or null. */
export const runningBatch: Statement = sql`(case when (job.options->'batch'->>'attempt')::integer = job.attempt then job.options->'batch' end)`;

/** The calls of handlers among such rows: a batch is one. */
export const handlerCount: Statement = sql`(count(*) - count(${runningBatch}) + count(distinct ${runningBatch}->>'id'))`;
