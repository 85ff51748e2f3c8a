/**
 * The state of a run: all that it remembers between two decisions, stored as JSON in `baton.run.state`. The deciders change it while the
 * run is locked. Most members belong to graphs; `function` is for durable functions, and `journal` for interpreted runs.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { unpackStep, type Program, type TakenRules } from "../../definitions/domain/program.ts";
import type { FunctionState } from "../../functions/domain/function-state.ts";
import type { RepairOptions, Retry, Instruction } from "./retry-plan.ts";
import type { RunNotices, UnresolvedStep } from "./unresolved.ts";
import type { Mailbox } from "../../functions/domain/mailbox.ts";
import type { RunMapping } from "../../../engine/deployments/domain/templates.ts";
import type { RunShares } from "../../../engine/queues/domain/version-routing.ts";

export const STEP_STATES = [
  "pending",
  "running",
  "succeeded",
  "failed",
  /** Failed, and optional. */
  "ignored",
  /** Left out: its condition was false, or its case was not chosen. */
  "skipped",
  /** Did not run because a step before it failed. */
  "blocked",
  "cancelled",
] as const;
export type StepState = (typeof STEP_STATES)[number];

/** A cancelled step has not ended for the steps after it: a retry continues it. */
export function hasEnded(state: StepState): boolean {
  return state !== "pending" && state !== "running" && state !== "cancelled";
}

/** Whether a step has ended without failing its block. */
export function isDone(state: StepState): boolean {
  return state === "succeeded" || state === "skipped" || state === "ignored";
}

const LETTERS = {
  pending: ".",
  running: "r",
  succeeded: "s",
  failed: "f",
  ignored: "i",
  skipped: "-",
  blocked: "b",
  cancelled: "c",
} as const satisfies Readonly<Record<StepState, string>>;

const LETTER_CODES = STEP_STATES.map((state) => LETTERS[state].charCodeAt(0));
const STATE_OF_CODE = new Map(
  LETTER_CODES.map((code, index) => [code, STEP_STATES[index] ?? "pending"]),
);

/** The states of all steps as text: one letter for each. */
export class StepStates {
  readonly #codes: Buffer;

  constructor(letters: string) {
    this.#codes = Buffer.from(letters, "latin1");
  }

  get(step: number): StepState {
    return STATE_OF_CODE.get(this.#codes[step] ?? 0) ?? "pending";
  }

  set(step: number, state: StepState): void {
    this.#codes[step] = LETTERS[state].charCodeAt(0);
  }

  toString(): string {
    return this.#codes.toString("latin1");
  }
}

/** The block of steps that are in none. */
export const TOP = -1;

/**
 * The output of a step that later steps read. An output that is not in the state has a row in `baton.run_value`: it is large, or is not
 * likely to be read again.
 */
export type KeptValue =
  | { readonly value: unknown }
  /** The outputs of `branchCount` branches, each in a row of its own. */
  | { readonly branchCount: number };

/** A step that runs its action for each item of a list. */
export interface Fork {
  readonly count: number;
  started: number;
  running: number;
  failed: number[];
  /** Branches that were cancelled, or that run once more after a retry. */
  again?: number[];
  /** Those of `failed` and `again` that have no child run to continue. Absent: that is not known. */
  childless?: number[];
  /** The error of the latest branch that failed. */
  error?: JobError;
  /** No more branches start, and running ones are cancelled. */
  isStopping?: boolean;
}

/** The outputs of a loop's steps by name, or the number of the row that has them because they are large. */
export type KeptIteration = Readonly<Record<string, unknown>> | number;

export interface Loop {
  iteration: number;
  /** For a loop over a list: the number of items. */
  readonly count?: number;
  /** The last iterations. */
  kept: KeptIteration[];
}

/** Why a run ends before all its steps have run. */
export interface Ending {
  readonly state: "succeeded" | "failed" | "cancelled";
  readonly output?: unknown;
  readonly error?: JobError | undefined;
  /** The `end` step that said so. */
  readonly by?: number | undefined;
  /** The step whose failure has stopped the run. */
  readonly failed?: number | undefined;
}

export interface ChildEnd {
  readonly state: "succeeded" | "dead" | "cancelled";
  /** JSON text. */
  readonly result?: string | undefined;
  readonly error?: JobError | undefined;
}

/** An operator's command that resets or continues steps. */
export type Repair = RepairCommand & RepairOptions;

type RepairCommand =
  | Retry
  /** @param step see `packStep` @param childId the run that goes on; absent for a job */
  | {
      readonly kind: "redriven";
      readonly step: number;
      readonly branch?: number | undefined;
      readonly childId?: string;
      /** Set if the child failed within its recovery. Only interpreted parents receive it. */
      readonly failure?: ChildEnd;
    }
  /** @param name of the step of a function, whose program has only one */
  | {
      readonly kind: "rerun";
      readonly step: number;
      readonly name?: string;
      readonly input?: unknown;
    }
  | { readonly kind: "skipped"; readonly step: number; readonly name?: string };

/** A stack of what must be undone if the run fails. Its entries are numbered rows. */
export interface UndoLog {
  /** Entries below this number have not been tried. */
  count: number;
  /** Entries whose compensation failed, by its step. */
  failed: Record<number, number[]>;
  /** Those of them that are in doubt and not idempotent, with their executions: see `packStep`. */
  doubted?: Record<number, number>;
  /** Entries that are tried again, before all others and from the last. */
  again: number[];
  running?: { readonly entry: number; readonly step: number };
  /** Steps that were undone. Absent: compensation has not begun. */
  undone?: number[];
  /** For each step in `undone`: whether its idempotency keys were renewed. Absent for a step that an earlier release ran or undid. */
  renewed?: Record<number, boolean>;
}

/** A step in certain iterations of the loops around it, or one of its items. */
export interface StepAddress {
  readonly step: number;
  /** Zero-based: the iterations from the outermost loop, then the item. */
  readonly path: readonly number[];
}

/**
 * How often the idempotency keys of step addresses were renewed. The record's key is the step and its path without the last index. Each
 * range of that index stands for one renewal, so ranges can overlap.
 */
export type Renewals = Record<string, [first: number, last: number][]>;

/** What idempotency keys are derived from: see graphs/domain/keys.ts. */
export interface Keys {
  /** Changes with each restart. */
  readonly epoch: number;
  readonly rerun: Renewals;
  readonly undone: Renewals;
}

/** Work with a compensation that may have had its effect, and has no result. */
export interface Doubt extends StepAddress {
  readonly message: string;
  /** The row of the undo log that runs it again, if an operator asks for that. Absent: it can only be dismissed. */
  readonly entry?: number | undefined;
  /**
   * Set for work that was reset while it ran. The doubt ends when `count` jobs or children of that execution have ended without an
   * effect.
   */
  awaited?: { readonly step: number; count: number };
}

export interface HeldStep {
  /** The state that the step takes when the run comes to it. `running`: it goes on where it stopped. `pending`: it starts from its beginning. */
  resume: StepState;
  /** Before that, the run must ask an operator. `now`: it has come to the step, and has paused. */
  asks?: "later" | "now" | undefined;
}

/** What an approval shows to its approvers. */
export interface ApprovalRequest {
  readonly title?: string | undefined;
  /** JSON text. */
  readonly details?: string | undefined;
}

/** What the latest execution of an approval asks, until it has succeeded. */
export function requestOf(
  { requests, open }: Partial<RunState>,
  step: number,
): ApprovalRequest | undefined {
  const request = requests?.[step];
  if (request === undefined || request.execution !== open?.[step]) return undefined;
  return { title: request.title, details: request.details };
}

/** The delay before the first steps of a run start. */
export type RunDelay = ({ readonly forMs: number } | { readonly untilMs: number }) & {
  /** Earlier runs with its debounce key or its unique key. It starts when they have ended. */
  readonly afterIds?: readonly string[] | undefined;
};

/** Defaults for the jobs of a run whose steps do not set these options. Child runs inherit them. */
export interface JobDefaults {
  readonly priority?: number | undefined;
  /** Queues by task; `*` stands for all other tasks. */
  readonly queues?: Readonly<Record<string, string>> | undefined;
}

/** What a run keeps from its start on, and hands on to the runs that it starts. */
export interface Inherited {
  /** The trace context of the span that started the run. The run's jobs belong to that span. */
  readonly traceParent?: string | undefined;
  /** See `Started`. A child has it only if its parent has tags or was started by other work. */
  readonly startedBy?: string | undefined;
  readonly isDebounced?: true | undefined;
  readonly jobDefaults?: JobDefaults | undefined;
  /** The run whose budget of descendants it counts for. Absent: it is a root run. */
  readonly rootId?: string | undefined;
  /** Drawn for a root run when it starts. Absent: it follows the current version of each application. */
  readonly shares?: RunShares | undefined;
  /** For an item of `each`: its owner, the nearest run above it that is no item. */
  readonly ownerId?: string | undefined;
}

export interface RunState extends Inherited, RunNotices {
  isStarted?: boolean;
  /** For a function whose input was made from an event or a tick: which template made it, and from what. */
  readonly mapping?: RunMapping | undefined;
  /** For a function: the event rules that it has taken from newly deployed code. They replace those of its program. */
  taken?: TakenRules | undefined;
  /** Start options for the run's interpreter. */
  readonly given?: object | undefined;
  /** Of an interpreted run. See `Journals` for the stamp; `memo` is the interpreter's. */
  journal?: {
    readonly stamp: string;
    readonly wakeMs?: number | undefined;
    readonly memo: object;
  };
  /** The key by which messages address the run. At most one live run of the workflow has it. */
  readonly uniqueKey?: string | undefined;
  mailbox?: Mailbox | undefined;
  /** Of a durable function. */
  function?: FunctionState;
  delay?: RunDelay;
  /** When `timeoutMs` is over. Earlier timers are void. */
  timeoutAtMs?: number;
  /** See {@link StepStates}. */
  steps: string;
  /** How many executions of steps there were. */
  executions: number;
  /** How many of them were before the latest restart. */
  executionsBefore?: number;
  /** The latest execution of each step that runs or can be tried again. */
  open: Record<number, number>;
  forks: Record<number, Fork>;
  loops: Record<number, Loop>;
  values: Record<number, KeptValue>;
  /** The lists that forks and loops go through, when they are small. */
  lists: Record<number, readonly unknown[]>;
  /** When the large ones were saved. */
  listedAtMs?: Record<number, number>;
  /** Of `workflow` steps: the execution, see `packStep`, whose child run a retry continues. */
  children?: Record<number, { readonly step: number; readonly isRequired: boolean }>;
  /** For each switch, the index in its `cases` of the case that it chose last. */
  cases?: Record<number, number>;
  /** Groups and switches whose steps can start or have started. */
  entered?: Record<number, true>;
  /** By approval step: a link is void if it was made when the run had fewer executions than this. */
  linksFrom?: Record<number, number>;
  /** What each approval asks. In a state of schema 0075 an entry can be stale, so it is valid only for the execution that it names. */
  requests?: Record<number, ApprovalRequest & { readonly execution: number }>;
  /** Steps that an operator has skipped. */
  skips?: number[];
  /** In a state of schema 0199 or earlier: the steps in `skips` that were running, or had done part of their work. */
  skippedEffects?: number[];
  /** In a state of schema 0199 or earlier: succeeded steps that a repair has kept. Later steps wait through them for the steps before them. */
  kept?: number[];
  /** The steps that a repair has not reset, because their effects stand. See graphs/domain/held-steps.ts. */
  held?: Record<number, HeldStep>;
  /** The run's `executions` when each failed step failed, and under `TOP` when the run was stopped. */
  failedAt?: Record<number, number>;
  /** The run's `executions` when each step started. It is written only while `failedAt` has an entry, or beside an unfinished `each`. */
  startedAt?: Record<number, number>;
  /** How many child runs each `each` has had, once it has succeeded. A repair thereby knows whether retention has deleted some. */
  childCounts?: Record<number, number>;
  /** The step addresses that an operator has dismissed since the last repair. */
  dismissed?: StepAddress[];
  /** For a reopened graph with `onFailure` that has accepted no repair yet. While the run has this number of `executions`, it has no new failure. */
  executionsAtFailure?: number;
  /** The latest dead jobs whose failure hooks have started since the last repair. */
  hookedJobIds?: string[];
  /** The run that `onFailure` has started since the last repair. */
  followerId?: string;
  /** What an operator has said in a dismissal, or in the repair of a run above. The run carries it out when it goes on. */
  answers?: readonly Instruction[];
  /** The repair of a run above has asked this run's questions. `revisited`: the run must go on even if it has succeeded. */
  plan?: "asked" | "revisited";
  /** The execution of the `set` step, see `packStep`, that wrote each variable. */
  setBy?: Record<string, number>;
  /** What `set` steps have replaced, when it is small. */
  replaced?: Record<number, unknown>;
  undo?: UndoLog;
  /** Of a child of a graph: the key of its step, from which its own keys are derived. */
  readonly key?: string | undefined;
  /** For a child of a graph: the id of the step address that started it. See `stepAddressId`. */
  readonly placeId?: string | undefined;
  /** Absent: no step was reset or undone, so each runs for the first time. */
  keys?: Keys;
  /** See graphs/domain/spent-keys.ts. */
  spent?: Renewals;
  /**
   * By idempotency key, the jobs that ended in doubt. A retry continues them under the same job id, which their handlers may use as a
   * key.
   */
  jobIds?: Record<string, string>;
  /** By idempotency key, the work that may have had its effect and has no result. */
  doubts?: Record<string, Doubt>;
  /** How many undo rows were written for doubts. They have negative numbers in the undo log. */
  doubtRowCount?: number;
  /** What restarts have left unresolved. */
  abandoned?: UnresolvedStep[];
  /** The run has ended, and only runs these entries of its undo log for an operator. */
  resolving?: { readonly entries: number[] };
  /** Its parent has reset its step, so it begins again: once it has cleaned up, or after a cancel at the next retry. */
  repeat?: "due" | "cancelled";
  /** Commands that wait until the run, or an `each`, has stopped its work. */
  deferred?: Repair[];
  isRestarting?: boolean;
  /**
   * Of steps with `attempts`: how many have failed, and whether the next one is still to start. `attempts` is a field for
   * translated workflows.
   */
  retries?: Record<number, { readonly count: number; isDelayed: boolean }>;
  /** Why steps failed. */
  errors: Record<number, JobError>;
  /** Inputs that people gave in place of those in the program: templates, by step. */
  inputs: Record<number, unknown>;
  variables: Record<string, unknown>;
  /** Payloads of signals that came before a step waited for them. */
  signals: Record<string, unknown[]>;
  signalIds: string[];
  ending?: Ending;
  /**
   * For a run that has ended with an error: the innermost step that the error comes from, also in a child run, or null for none. It is
   * stale in a state that release 0.4 has repaired, so it is valid only for this number of executions.
   */
  failure?: { readonly step: string | null; readonly executions: number };
  /** `finally` has begun. */
  isClosing?: boolean;
  /** It has ended. If it is live all the same, its parent has reopened it, and a command is on its way. */
  isClosed?: boolean;
  /** A person cancelled it. */
  isCancelled?: boolean;
  /** A person cancelled it while it was already stopping. That cancel is sent to its child runs too. */
  isCancelledAgain?: boolean;
  /** Not even compensations and `finally` start any more. */
  isForced?: boolean;
  /** The run has rows in `baton.run_value`. */
  hasRows?: boolean;
  /** Dead jobs of the run may still have tickets that block ordered keys. */
  hasDeadTurns?: boolean;
  /** The run may have rows in `baton.timer`. */
  hasTimers?: boolean;
}

export function initialState(
  { steps, variables = {}, isFunction }: Program,
  {
    traceParent,
    startedBy,
    isDebounced,
    jobDefaults,
    rootId,
    shares,
    ownerId,
    delay,
    given,
    key,
    placeId,
    uniqueKey,
    mapping,
    mailbox,
  }: Inherited &
    Pick<RunState, "given" | "key" | "placeId" | "uniqueKey" | "mailbox" | "mapping"> & {
      readonly delay?: RunDelay | undefined;
    } = {},
): RunState {
  return {
    steps: LETTERS.pending.repeat(steps.length),
    executions: 0,
    open: {},
    forks: {},
    loops: {},
    values: {},
    lists: {},
    errors: {},
    inputs: {},
    variables: { ...variables },
    signals: {},
    signalIds: [],
    // An optimisation: the spreads come last, because V8 is slow to add members after a spread.
    ...(traceParent !== undefined && { traceParent }),
    ...(startedBy !== undefined && { startedBy }),
    ...(isDebounced && { isDebounced }),
    ...(jobDefaults !== undefined && { jobDefaults }),
    ...(rootId !== undefined && { rootId }),
    ...(shares !== undefined && { shares }),
    ...(ownerId !== undefined && { ownerId }),
    ...(delay !== undefined && { delay }),
    ...(given !== undefined && { given }),
    ...(key !== undefined && { key, placeId }),
    ...(uniqueKey !== undefined && { uniqueKey }),
    ...(mailbox !== undefined && { mailbox }),
    ...(mapping !== undefined && isFunction === true && { mapping }),
  };
}

/** The step that a job, a timer or a child run belongs to, if that execution of it still runs. */
export function runningStep(
  { open }: Partial<RunState>,
  steps: StepStates,
  packed: number,
): number | undefined {
  const { step, execution } = unpackStep(packed);
  return open?.[step] === execution && steps.get(step) === "running" ? step : undefined;
}

/**
 * Whether an approval link is from before a restart, or before a reset of its step. It must not approve the new request, which its holder
 * has not seen.
 *
 * @param executions the run's count of executions when the link was made
 */
export function isLinkVoid(
  { linksFrom, executionsBefore = 0 }: Partial<RunState>,
  step: number,
  executions: number,
): boolean {
  return executions < Math.max(executionsBefore, linksFrom?.[step] ?? 0);
}

/** When a delayed run starts; undefined for all others, and once it has started. */
export function startsAtMs(state: Partial<RunState>, createdMs: number): number | undefined {
  const { delay } = state;
  if (delay === undefined || state.isStarted === true) return undefined;
  return "forMs" in delay ? createdMs + delay.forMs : delay.untilMs;
}

/**
 * The state of a run that must fail without a decision, because deciding threw. Its running steps count as cancelled, and a running
 * compensation is queued again, so that a retry starts that work again.
 */
export function breakOff(state: RunState, error: JobError): RunState {
  const steps = new StepStates(state.steps);
  const forks = { ...state.forks };
  for (const step of Object.keys(state.open).map(Number)) {
    if (steps.get(step) !== "running") continue;
    steps.set(step, "cancelled");
    delete forks[step];
  }
  const { running, ...log } = state.undo ?? { count: 0, failed: {}, again: [] };
  const undo = { ...log, again: running === undefined ? log.again : [...log.again, running.entry] };
  const ended = {
    ending: { state: "failed", error },
    isRestarting: false,
    isStarted: true,
  } as const;
  return {
    ...state,
    ...ended,
    steps: steps.toString(),
    forks,
    retries: {},
    undo,
    deferred: [],
  };
}

/** The state as JSON text. Empty members, which most are most of the time, are left out; {@link readState} restores them. */
export function writeState(state: RunState): string {
  const kept: Record<string, unknown> = {};
  let name: keyof RunState;
  for (name in state) if (name !== "steps" && !isEmpty(state[name])) kept[name] = state[name];
  // An optimisation: `steps` comes last. PostgreSQL does not write the unchanged end of a row to its log, and the letters of the steps
  // that are still pending are at the end.
  kept["steps"] = state.steps;
  return JSON.stringify(kept);
}

/** @param kept what {@link writeState} made, parsed */
export function readState(kept: Partial<RunState>, program: Program): RunState {
  // An absent `variables` means that it was empty, so the program's initial values must not come back.
  return Object.assign(initialState(program), { variables: {} }, kept);
}

/** The states of the steps, for callers that do not need all of {@link readState}. */
export function storedStepStates(stored: Partial<RunState>): StepStates {
  return new StepStates(stored.steps ?? "");
}

/** A deep copy. It goes through JSON because `structuredClone` refuses the objects that stand for exact numbers. */
export function copyState<State extends Partial<RunState>>(state: State): State {
  return Object.assign({}, state, readJson(JSON.stringify(state)));
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return typeof value === "object" && value !== null && Object.keys(value).length === 0;
}
