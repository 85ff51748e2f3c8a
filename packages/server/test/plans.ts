/** What statements did, as PostgreSQL tells it. */
import type { Database, Db } from "../src/db/db.ts";
import { sql } from "../src/db/sql.ts";

/** How statements were run, in a transaction that was taken back. */
export async function plansOf(
  db: Database,
  run: (db: Db) => Promise<unknown>,
): Promise<readonly PlanNode[]> {
  class TakenBack extends Error {}
  const plans: PlanNode[] = [];
  await db
    .transaction(async (tx) => {
      await run({
        query: async (statement) => {
          const [row] = await tx.query<{ readonly "QUERY PLAN": readonly Explained[] }>(
            sql`explain (analyze, buffers, format json) ${statement}`,
          );
          plans.push(...(row?.["QUERY PLAN"] ?? []).map((explained) => explained.Plan));
          return [];
        },
      });
      throw new TakenBack();
    })
    .catch((error: unknown) => {
      if (!(error instanceof TakenBack)) throw error;
    });
  return plans;
}

/** How many pages these plans read, all their parts together. */
export function pagesOf(plans: readonly PlanNode[]): number {
  return plans.reduce((sum, plan) => sum + (plan["Shared Hit Blocks"] ?? 0), 0);
}

interface Explained {
  readonly Plan: PlanNode;
}

export interface PlanNode {
  readonly "Node Type": string;
  readonly "Join Filter"?: string;
  readonly "Index Name"?: string;
  /** Of the node and all below it. */
  readonly "Shared Hit Blocks"?: number;
  readonly Plans?: readonly PlanNode[];
}

/** A part of a plan, and all parts below it. */
export function nodesOf(node: PlanNode): readonly PlanNode[] {
  return [node, ...(node.Plans ?? []).flatMap(nodesOf)];
}
