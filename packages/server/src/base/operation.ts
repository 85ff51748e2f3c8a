/**
 * An operation is declared once: its handler, and the policy that app/pipeline.ts applies around it. Handlers check arguments,
 * never callers.
 */
import { cutText } from "./cut-text.ts";
import type { AppError } from "./errors.ts";
import type { Payloads } from "./payloads.ts";
import type { Permission, Scope } from "./scope.ts";

/** The tasks of a caller that is restricted to some. */
export interface AllowedTasks {
  has(task: string): boolean;
  /** @param task absent: the caller's only one @throws AppError permission_denied, invalid_argument */
  require(task: string | undefined): string;
}

/** How an operation stays within the tasks of a restricted caller. `First` is its first argument. */
export type TaskRule<Context, First, Answer> =
  | "refused"
  | "unrestricted"
  /** The tasks that the call names. */
  | { readonly named: (first: First) => readonly string[] }
  /** The argument, limited to allowed tasks. */
  | { readonly narrowed: (first: First, tasks: AllowedTasks) => First }
  /** Throws "not found" for what belongs to another task. */
  | { readonly owned: (context: Context, first: First, tasks: AllowedTasks) => Promise<void> }
  /** The answer without what belongs to other tasks. */
  | { readonly listed: (answer: Answer, tasks: AllowedTasks) => Answer };

/** What an audit record says of a call besides caller and result. */
export interface Audited {
  readonly operation?: string;
  readonly namespace?: string | undefined;
  readonly object?: string | undefined;
}

export interface Policy<Context, Given extends readonly unknown[], Answer> {
  readonly permission: Permission | "none";
  /** Permissions that depend on the arguments. Callers that are restricted to tasks have none of them. */
  readonly alsoNeeds?: (
    context: Context,
    ...given: Given
  ) => readonly Permission[] | Promise<readonly Permission[]>;
  /** The namespace of the call must exist, is created on first use, may be missing, or does not matter. */
  readonly namespace: "existing" | "created" | "optional" | "none";
  /** Every installation gives the same answer, so the call need not reach the home of its namespace. */
  readonly isSameEverywhere?: true;
  /** Refuses callers that are restricted to namespaces. */
  readonly needsAllNamespaces?: true;
  readonly tasks: TaskRule<Context, Given[0], Answer>;
  /** The name or id of what the call is about, for the audit log. Never a payload or a credential. */
  readonly object: "none" | ((...given: Given) => string | undefined);
  /** Replaces parts of the audit record of a call, from its answer or the details of its error. */
  readonly audited?: (outcome: Answer | AppError["details"], ...given: Given) => Audited;
  /** For a call whose answer can report a failure: the result in its audit record. @default ok */
  readonly auditResult?: (answer: Answer) => "ok" | "partial" | "failed";
  /** For a call that stands for several: their audit records, in place of its own when it succeeds. */
  readonly auditedEach?: (first: Given[0], answer: Answer) => readonly Audited[];
  /**
   * The audit log records each call of a change, and not only its refusals. Its answer waits for synchronous standbys.
   *
   * @default true if it needs a permission that does not end in `:read`
   */
  readonly isChange?: boolean;
  /** For hot paths whose handler confirms only what synchronous standbys have: saves the pipeline's statement for that. */
  readonly confirmsOnlyReplicated?: true;
  /** What callers without `payloads:read` do not get. */
  readonly payloads: "none" | Payloads<Answer>;
  /** The answer for callers without `runs:read`, if it can repeat the payloads of runs. */
  readonly withoutRuns?: (answer: Answer) => Answer;
}

/** @typeParam Result a promise of `Answer`, or a stream of them */
export interface Declaration<
  Context,
  Given extends readonly unknown[],
  Answer,
  Result,
> extends Policy<Context, Given, Answer> {
  readonly isStream: boolean;
  readonly run: (context: Context, ...given: Given) => Result;
}

/** Declares an operation with one answer. */
export function operation<Context extends Scope, Given extends readonly unknown[], Answer>(
  declared: NoInfer<Policy<Context, Given, Answer>> & {
    readonly run: (context: Context, ...given: Given) => Promise<Answer>;
  },
): Declaration<Context, Given, Answer, Promise<Answer>> {
  return { ...declared, isStream: false };
}

/** Declares an operation that answers until its signal aborts. It is refused by an exception, before the first answer. */
export function stream<Context extends Scope, Given extends readonly unknown[], Answer>(
  declared: NoInfer<Policy<Context, Given, Answer>> & {
    readonly alsoNeeds?: never;
    readonly run: (context: Context, ...given: Given) => AsyncIterable<Answer>;
  },
): Declaration<Context, Given, Answer, AsyncIterable<Answer>> {
  return { ...declared, isStream: true };
}

/** Declarations by name, whose handlers can work with this context. */
export type Declarations<Context> = Readonly<
  Record<string, { readonly run: (context: Context, ...given: never) => unknown }>
>;

/** The operations as APIs call them: bound to a caller and a namespace. */
export type Bound<Declared extends Declarations<never>> = {
  [Name in keyof Declared]: Declared[Name]["run"] extends (
    context: never,
    ...given: infer Given
  ) => infer Result
    ? (...given: Given) => Result
    : never;
};

/** The policy of most operations: in an existing namespace, for callers of all tasks. */
export const IN_NAMESPACE = { namespace: "existing", tasks: "refused" } as const;

/** The same for those that define something, and so can be the first in their namespace. */
export const DEFINES = { namespace: "created", tasks: "refused" } as const;

/** The same for what belongs to no namespace. */
export const GLOBAL = { namespace: "none", tasks: "refused" } as const;

/** The audit object of a call whose first argument is a name or an id. */
export function itself(name: string): string {
  return name;
}

/** The audit object of a call whose first argument has a name, unless it is invalid. */
export function itsName(given: unknown): string | undefined {
  const hasName = typeof given === "object" && given !== null && "name" in given;
  return hasName && typeof given.name === "string" ? given.name : undefined;
}

/** The audit result of a call that goes on after an item has refused its change. */
export function resultOfItems({
  items,
}: {
  readonly items: readonly { readonly refusal?: unknown }[];
}): "ok" | "partial" | "failed" {
  const refusedCount = items.filter(({ refusal }) => refusal !== undefined).length;
  if (refusedCount === 0) return "ok";
  return refusedCount < items.length ? "partial" : "failed";
}

/** Tasks or workflows of a bulk that are named. */
const NAMES_SHOWN = 5;
const NAME_SHOWN_MAX = 34;

/** The audit object of a bulk: `mail`, or `mail, resize (1000 jobs)`. */
export function namesText(
  all: readonly (string | undefined)[],
  items: "jobs" | "runs" | "events",
): string {
  const names = [...new Set(all)].filter((name) => name !== undefined);
  if (all.length === 1) return names.join();
  const shown = names.slice(0, NAMES_SHOWN).map((name) => cutText(name, NAME_SHOWN_MAX));
  return `${shown.join(", ")}${names.length > NAMES_SHOWN ? ", …" : ""} (${all.length} ${items})`;
}
