import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { isFingerprint } from "../../jobs/domain/error-fingerprint.ts";
import { dismissalNameOf, hasFingerprint } from "../../jobs/store/error-fingerprint.ts";
import { isInDoubt } from "../../jobs/store/job-change.ts";
import type { RiskKind } from "../../risks/domain/risks.ts";

/**
 * Whether the name in a dismissal matches any trouble of a kept kind, dismissed or not. The list of risks cannot tell, because it has only
 * the first subjects of a kind.
 */
export async function subjectExists(
  db: Db,
  namespaceIds: readonly number[],
  kind: RiskKind,
  name: string,
): Promise<boolean> {
  const isOwn = sql`namespace_id = any(${namespaceIds}::integer[])`;
  return (await db.query(sql`${subjects(isOwn, kind, name)} limit 1`)).length > 0;
}

function subjects(isOwn: Statement, kind: RiskKind, name: string): Statement {
  if (kind === "undelivered")
    return sql`select from baton.undelivered where ${isOwn} and id::text = ${name}`;
  if (kind === "jobs_dead" || kind === "jobs_in_doubt") {
    const lanes = sql`select id from baton.lane where ${isOwn}`;
    if (isFingerprint(name))
      return sql`select from baton.job_dead as job where lane_id in (${lanes}) and ${hasFingerprint(name)}`;
    return sql`
      select from baton.job_dead as job
       where lane_id in (${lanes} and ${dismissalNameOf(sql`task`)} = ${name}) and ${kind === "jobs_dead" ? sql`true` : isInDoubt}`;
  }
  return sql`
    select from baton.incident
     where kind = ${kind} and ${isOwn}
       and (subject = ${name}
            or case when kind = 'runs_failed' then (select workflow from baton.run_finished where id = subject::uuid limit 1) = ${name} end)`;
}
