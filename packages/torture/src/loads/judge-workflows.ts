/**
 * Judges workflows of two tasks that Conductor's polling workers have run. Each execution of a task returns a token that only it knows, so
 * an output proves which execution it came from.
 */

/** What a polling worker has really done. */
export interface Execution {
  readonly token: string;
  readonly workflowId: string;
  /** The reference name of the task. */
  readonly task: string;
  /** For the first task the input of the workflow, and for the second the token of the first. */
  readonly given: unknown;
}

/** What Baton says of a workflow in the end. */
export interface WorkflowEnd {
  readonly status: string;
  readonly input: unknown;
  /** The tokens in its output. */
  readonly first: unknown;
  readonly second: unknown;
}

export interface ConductorHistory {
  /** By workflow id, the input of each start that was acknowledged. */
  readonly accepted: ReadonlyMap<string, string>;
  readonly executions: readonly Execution[];
  /** By workflow id. Absent: Baton does not know it. */
  readonly ends: ReadonlyMap<string, WorkflowEnd>;
}

/** @returns violations */
export function judgeWorkflows({
  accepted,
  executions,
  ends,
}: ConductorHistory): readonly string[] {
  const byToken = new Map<unknown, Execution>(executions.map((one) => [one.token, one]));
  const faultOf = (id: string): string | undefined => {
    const end = ends.get(id);
    if (end === undefined) return "is lost";
    if (end.status !== "COMPLETED") return `was abandoned as ${end.status}`;
    if (end.input !== (accepted.get(id) ?? end.input)) return "has the input of another start";
    for (const [task, token, given] of [
      ["first", end.first, end.input],
      ["second", end.second, end.first],
    ] as const) {
      const execution = byToken.get(token);
      if (execution?.workflowId !== id || execution.task !== task)
        return `has an output that no execution of its ${task} task returned`;
      if (execution.given !== given) return `ran its ${task} task with a wrong input`;
    }
    return undefined;
  };
  // A start whose response was lost counts too, once a worker has seen it: the workflow exists, so it must end.
  const ids = new Set([...accepted.keys(), ...executions.map(({ workflowId }) => workflowId)]);
  return [...ids].flatMap((id) => {
    const fault = faultOf(id);
    return fault === undefined ? [] : [`Conductor's workflow ${id} ${fault}`];
  });
}
