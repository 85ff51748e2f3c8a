/**
 * The judge of effects: a bank's books, audited against the laws of docs/function-reference.md. It imports nothing, and knows of a run
 * only what callers see. Like a payment provider, the bank applies a key once, and never after its refund.
 */

/** `scope` is the id of a run and its generation. */
export type Entry =
  | Charge
  /** `isOfKnown`: it does nothing unless the bank has booked the charge. */
  | { readonly kind: "refund"; readonly key: string; readonly isOfKnown?: boolean }
  /** The code of a step begins that only an operator may repeat. */
  | { readonly kind: "once"; readonly key: string }
  /** `start`: the code of a payment without a compensation begins. */
  | { readonly kind: "start" | "lock" | "unlock"; readonly id: string; readonly scope: string }
  /** From here until a retry, the function of the run knows that it is stopped. */
  | { readonly kind: "stopped"; readonly scope: string }
  | { readonly kind: "retried" | "undo" };

interface Charge {
  readonly kind: "charge";
  readonly id: string;
  readonly key: string;
  readonly scope: string;
  readonly isUndoable: boolean;
}

/** The output of a function: what it has told its customer. */
export interface Beliefs {
  readonly paid: string[];
  readonly unpaid: string[];
  /** By name. The signals of each name are sent as 1, 2, 3 and so on. */
  readonly read: Record<string, unknown[]>;
}

export interface EndedOrder {
  readonly id: string;
  readonly generation: number;
  readonly state: string;
  readonly errorCode: string | undefined;
  readonly beliefs: Beliefs | undefined;
  readonly unresolvedKeys: readonly (string | undefined)[];
  /** No code could clean up, as after a forced cancel. */
  readonly isCutShort: boolean;
}

/** @param runs a run and its children, when all have ended @returns violations, as `law: details` */
export function audit(entries: readonly Entry[], runs: readonly EndedOrder[]): string[] {
  const faults: string[] = [];
  const charged = new Map<string, Charge>();
  const refunded = new Set<string>();
  const locked = new Map<string, string>();
  const stopped = new Set<string>();
  const begun = new Set<string>();
  for (const entry of entries) {
    switch (entry.kind) {
      case "charge":
        if (charged.has(entry.key) || refunded.has(entry.key)) break;
        if (charged.values().some(({ id }) => id === entry.id))
          faults.push(`charged twice: ${entry.id}, again under ${entry.key}`);
        charged.set(entry.key, entry);
        break;
      case "refund":
        if (charged.delete(entry.key) || entry.isOfKnown !== true) refunded.add(entry.key);
        break;
      case "once":
        if (begun.has(entry.key)) faults.push(`ran again in doubt: ${entry.key}`);
        begun.add(entry.key);
        break;
      case "undo":
        begun.clear();
        break;
      case "lock":
        locked.set(entry.id, entry.scope);
        break;
      case "unlock":
        locked.delete(entry.id);
        break;
      case "start":
        if (stopped.has(entry.scope)) faults.push(`started after a stop: ${entry.id}`);
        break;
      case "stopped":
        stopped.add(entry.scope);
        break;
      case "retried":
        for (const key of begun) if (!charged.has(key)) begun.delete(key);
        stopped.clear();
        locked.clear();
        break;
    }
  }
  return [...faults, ...runs.flatMap((run) => [...runFaults(run, [...charged.values()], locked)])];
}

function* runFaults(
  run: EndedOrder,
  charges: readonly Charge[],
  locked: ReadonlyMap<string, string>,
): Generator<string> {
  const { paid = [], unpaid = [], read = {} } = run.beliefs ?? {};
  const own = `${run.id} ${run.generation}`;
  const hasFailed = run.state !== "succeeded";
  for (const { id, key, scope, isUndoable } of charges) {
    const isUnwanted = hasFailed ? scope === own : unpaid.includes(id);
    if (isUndoable && isUnwanted && !run.unresolvedKeys.includes(key))
      yield `effect not accounted for: ${id} under ${key}`;
  }
  for (const id of paid)
    if (!charges.some((one) => one.id === id)) yield `succeeded without its effect: ${id}`;
  if (run.errorCode === "compensation_failed" && run.unresolvedKeys.length === 0)
    yield "failed compensation not named";
  for (const [name, payloads] of Object.entries(read))
    if (payloads.some((payload, index) => payload !== index + 1))
      yield `signal lost or repeated: ${name} was read as ${payloads.join()}`;
  for (const [id, scope] of locked)
    if (hasFailed && !run.isCutShort && scope === own) yield `finally skipped: ${id}`;
}

interface PlannedStep {
  readonly step: string;
  readonly action: string;
  readonly idempotencyKey?: string | undefined;
  readonly danger?: string | undefined;
  readonly hasSucceeded?: boolean | undefined;
}

interface Decision {
  readonly step: string;
  readonly answer: "happened" | "keep" | "never_happened" | "again";
  readonly result?: object;
}

/** What an operator who reads the books answers to the plan of a retry. @param stands with `keep`, the run does not ask again */
export function decideByBooks(
  entries: readonly Entry[],
  plan: readonly PlannedStep[],
  stands: "happened" | "keep" = "happened",
): Decision[] {
  return plan.flatMap(({ step, action, idempotencyKey: key, danger, hasSucceeded }): Decision[] => {
    if (action !== "decide") return [];
    const isCharged = entries.some((one) => one.kind === "charge" && one.key === key);
    if (isCharged && hasSucceeded !== true) return [{ step, answer: stands, result: { key } }];
    if (hasSucceeded !== true) return [{ step, answer: "never_happened" }];
    return [{ step, answer: danger === "reaction" && isUnlock(step) ? "again" : stands }];
  });
}

/**
 * How an operator answers a run that has paused itself after a retry.
 *
 * @param isHeld the code has come to the step, after an earlier one has run again. Otherwise another failure or winner has led it past the step
 */
export function decideAtPause(step: string, isHeld: boolean): Pick<Decision, "step" | "answer"> {
  return { step, answer: isHeld && isUnlock(step) ? "again" : "happened" };
}

/** A lock that was taken again must be released again, so the old effect of such a step is not enough. */
function isUnlock(step: string): boolean {
  return step.includes("unlock");
}

/** What callers can see of a run that replies to each message with its payload, and publishes that first. */
export interface Answers {
  reply(name: string, payload: unknown): unknown;
  published(name: string): unknown;
}

/** @param beliefs of a run that has succeeded */
export async function auditAnswers(
  beliefs: Beliefs | undefined,
  answers: Answers,
): Promise<string[]> {
  const faults: string[] = [];
  for (const [name, payloads] of Object.entries(beliefs?.read ?? {})) {
    for (const [index, payload] of payloads.entries())
      if ((await answers.reply(name, payload)) !== payload)
        faults.push(`reply lost or mixed up: ${name} ${index + 1}`);
    if (Number((await answers.published(name)) ?? 0) < payloads.length)
      faults.push(`published state behind its replies: ${name}`);
  }
  return faults;
}
