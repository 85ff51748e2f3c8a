/** Reads the stored state of a graph for a plan, without a lock. */
import type { Transaction } from "../../../db/transaction.ts";
import { isGraph } from "../../decisions/transactions/deciders/choose-decider.ts";
import { GraphRun } from "../../graphs/domain/graph-run.ts";
import { readState } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

export type GraphRow = Pick<RunRow, "id" | "program_id" | "state">;

/** @returns undefined if the run is no graph */
export async function readGraph(
  tx: Transaction,
  dependencies: RunDependencies,
  { id, program_id: programId, state }: GraphRow,
): Promise<GraphRun | undefined> {
  const program = await dependencies.programs.get(tx, programId);
  if (!isGraph(state, program)) return undefined;
  const facts = { id, dialect: dependencies.dialectOf(program) };
  return new GraphRun(program, facts, readState(state, program));
}
