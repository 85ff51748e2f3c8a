/**
 * Applies the policy of an operation's declaration to each call, in this order: credential, permission, namespaces, tasks,
 * permissions that depend on the arguments, handler, audit record, standbys, payloads. No API reaches a handler in another way.
 */
import { displayContext, FOR_DISPLAY } from "./display.ts";
import { textFault } from "./text-fault.ts";
import type { AuditLog } from "../access/dispatch/audit-log.ts";
import { cutText } from "../base/cut-text.ts";
import { AppError, ERRORS } from "../base/errors.ts";
import type { AllowedTasks, Audited, Declaration } from "../base/operation.ts";
import { withoutPayloads } from "../base/payloads.ts";
import {
  DEFAULT_NAMESPACE,
  isPermitted,
  type Caller,
  type Permission,
  type Scope,
} from "../base/scope.ts";

const OBJECT_CHARACTERS_MAX = 200;

type Given = readonly unknown[];

/** A declaration whose types have been checked where it was made. */
export type AnyDeclaration = Declaration<Scope, Given, unknown, unknown>;

/** Where a call is made. */
export interface Place {
  /** With the parts of the operation's module. */
  readonly context: Scope;
  /**
   * A namespace that the caller may not use is `foreign`, whether it exists or not. An error says why this installation is not the
   * namespace's home.
   */
  readonly namespace: "existing" | "absent" | "foreign" | AppError;
  /** Creates the absent namespace. @returns the context in it */
  readonly create: () => Promise<Scope>;
  /** Waits until synchronous standbys have all commits so far. */
  readonly replicated: () => Promise<void>;
  /** Absent: nothing is recorded. */
  readonly audit: AuditLog | undefined;
}

/** One operation for one caller in one namespace. */
export class Pipeline {
  readonly #name: string;
  readonly #declared: AnyDeclaration;
  readonly #place: Place;
  readonly #caller: Caller;

  constructor(name: string, declared: AnyDeclaration, place: Place) {
    this.#name = name;
    this.#declared = declared;
    this.#place = place;
    this.#caller = place.context.caller;
  }

  /** @returns a promise or a stream, as the handler does */
  call(given: Given): unknown {
    const declared = this.#declared;
    if (declared.isStream) return this.#openStream(given);
    if (given.at(-1) === FOR_DISPLAY) return this.#answer(given.slice(0, -1), true);
    const isSafe = declared.confirmsOnlyReplicated === true || !isChange(declared);
    return isSafe ? this.#answer(given) : this.#answerReplicated(given);
  }

  /** Why the caller may not call it, whatever the arguments are. */
  get refusal(): AppError | undefined {
    const { permission, needsAllNamespaces, tasks } = this.#declared;
    const caller = this.#caller;
    if (permission !== "none" && !isPermitted(caller, permission)) return lacks(caller, permission);
    if (needsAllNamespaces && caller.namespaces) return restricted(caller, "namespaces");
    return tasks === "refused" && caller.tasks ? restricted(caller, "tasks") : undefined;
  }

  record(result: string, audited: Audited): void {
    const { operation = this.#name, namespace = this.#place.context.namespace, object } = audited;
    this.#place.audit?.add(this.#caller, {
      namespace,
      operation,
      object: object && cutText(object, OBJECT_CHARACTERS_MAX),
      result,
    });
  }

  /**
   * Answers only when the standbys have all commits. Even a change that writes nothing may report "cancelled already" or "not found", and a
   * failover must not undo that.
   */
  async #answerReplicated(asked: Given): Promise<unknown> {
    const { replicated } = this.#place;
    const answer = await this.#answer(asked).catch(async (error: unknown) => {
      if (isAboutStoredData(error)) await replicated();
      throw error;
    });
    await replicated();
    return answer;
  }

  async #answer(asked: Given, isForDisplay = false): Promise<unknown> {
    const { run, alsoNeeds, namespace } = this.#declared;
    const { context, audit, namespace: found } = this.#place;
    const isRecorded = audit !== undefined && isChange(this.#declared);
    if (isRecorded) audit.requireRoom();
    try {
      const given = this.#admit(asked);
      if (this.#caller.tasks) await this.#requireOwned(given);
      if (alsoNeeds && !hasEverything(this.#caller)) {
        requireAll(this.#caller, await alsoNeeds(context, ...given));
      }
      const isFirst = namespace === "created" && found === "absent";
      const own = isFirst ? await this.#place.create() : context;
      const answer = await run(isForDisplay ? displayContext(own) : own, ...given);
      if (isRecorded) this.#recordSuccess(answer, asked);
      return this.#shown(answer);
    } catch (cause) {
      const error = textFault(cause, asked) ?? cause;
      this.#recordFailure(error, asked, isRecorded);
      throw error;
    }
  }

  #openStream(asked: Given): unknown {
    const { ended, tasks } = this.#caller;
    try {
      const given = this.#admit(asked).map((one) =>
        ended && one instanceof AbortSignal ? AbortSignal.any([one, ended]) : one,
      );
      const answers = this.#declared.run(this.#place.context, ...given);
      const isUnchanged =
        !ended &&
        !tasks &&
        isPermitted(this.#caller, "payloads:read") &&
        isPermitted(this.#caller, "runs:read");
      return isUnchanged || !isStream(answers) ? answers : this.#shownEach(answers, given);
    } catch (error) {
      this.#recordFailure(error, asked, false);
      throw error;
    }
  }

  /** Ends with the reason of `caller.ended` when the credential is revoked or expires. */
  async *#shownEach(answers: AsyncIterable<unknown>, given: Given): AsyncGenerator {
    try {
      await this.#requireOwned(given);
      for await (const answer of answers) yield this.#shown(answer);
    } catch (error) {
      this.#caller.ended?.throwIfAborted();
      throw error;
    }
    this.#caller.ended?.throwIfAborted();
  }

  /** The checks that need no query. @returns the arguments for the handler */
  #admit(given: Given): Given {
    const { namespace, tasks: rule } = this.#declared;
    const caller = this.#caller;
    caller.ended?.throwIfAborted();
    const { refusal } = this;
    if (refusal !== undefined) throw refusal;
    const found = this.#place.namespace;
    if (found !== "existing") {
      if (found instanceof AppError && needsHome(this.#declared, this.#place.context))
        throw new AppError(found.code, found.message, found.details);
      if (namespace === "existing" || (namespace === "created" && found === "foreign"))
        throw notFound(this.#place.context);
    }
    const tasks = allowedTasks(caller);
    if (tasks === undefined || typeof rule === "string") return given;
    const [first, ...others] = given;
    if ("named" in rule) for (const task of rule.named(first)) tasks.require(task);
    return "narrowed" in rule ? [rule.narrowed(first, tasks), ...others] : given;
  }

  async #requireOwned([first]: Given): Promise<void> {
    const { tasks: rule } = this.#declared;
    const tasks = allowedTasks(this.#caller);
    if (tasks && typeof rule === "object" && "owned" in rule) {
      await rule.owned(this.#place.context, first, tasks);
    }
  }

  #shown(whole: unknown): unknown {
    const { tasks: rule, payloads, withoutRuns } = this.#declared;
    const answer =
      withoutRuns && !isPermitted(this.#caller, "runs:read") ? withoutRuns(whole) : whole;
    const tasks = allowedTasks(this.#caller);
    const own =
      tasks && typeof rule === "object" && "listed" in rule ? rule.listed(answer, tasks) : answer;
    const isWhole = payloads === "none" || isPermitted(this.#caller, "payloads:read");
    return isWhole ? own : withoutPayloads(own, payloads, this.#caller);
  }

  #recordSuccess(answer: unknown, given: Given): void {
    const { audited, auditedEach, auditResult } = this.#declared;
    const records = auditedEach?.(given[0], answer) ?? [
      { object: this.#objectOf(given), ...audited?.(answer, ...given) },
    ];
    for (const one of records) this.record(auditResult?.(answer) ?? "ok", one);
  }

  #recordFailure(error: unknown, given: Given, isRecorded: boolean): void {
    const code = error instanceof AppError ? error.code : "internal";
    if (isRecorded || code === "permission_denied") {
      const details = error instanceof AppError ? error.details : {};
      const said = this.#declared.audited?.(details, ...given);
      this.record(code, { object: this.#objectOf(given), ...said });
    }
  }

  #objectOf(given: Given): string | undefined {
    const { object } = this.#declared;
    return object === "none" ? undefined : object(...given);
  }
}

/**
 * The namespace also chooses the installation that a call is about: a misrouted `doctor` or `drain` must not succeed at another one.
 * "default" is what clients send if they name none. Health checks and signing in, which need no permission, work everywhere.
 */
function needsHome(declared: AnyDeclaration, { namespace }: Scope): boolean {
  if (declared.namespace !== "none") return true;
  return (
    namespace !== DEFAULT_NAMESPACE.namespace &&
    declared.permission !== "none" &&
    !declared.isSameEverywhere
  );
}

function isChange({ permission, isChange: declared }: AnyDeclaration): boolean {
  return declared ?? (permission !== "none" && !permission.endsWith(":read"));
}

function isAboutStoredData(error: unknown): boolean {
  if (!(error instanceof AppError) || error.code === "namespace_not_found") return false;
  const { http } = ERRORS[error.code];
  return http === 404 || http === 409;
}

export function isStream(answer: unknown): answer is AsyncIterable<unknown> {
  return typeof answer === "object" && answer !== null && Symbol.asyncIterator in answer;
}

function hasEverything({ permissions, tasks }: Caller): boolean {
  return permissions === "all" && tasks === undefined;
}

function requireAll(caller: Caller, permissions: readonly Permission[]): void {
  const missing = permissions.find((permission) => !isPermitted(caller, permission));
  if (missing !== undefined) throw lacks(caller, missing);
  if (permissions.length > 0 && caller.tasks) throw restricted(caller, "tasks");
}

function allowedTasks({ name, tasks }: Caller): AllowedTasks | undefined {
  if (tasks === undefined) return undefined;
  const limit = (): string =>
    `${JSON.stringify(name)} is restricted to the tasks ${[...tasks].map((task) => JSON.stringify(task)).join(", ")}`;
  return {
    has: (task) => tasks.has(task),
    require: (task = tasks.size === 1 ? [...tasks][0] : undefined) => {
      if (task === undefined) {
        const message = `task is required, because ${limit()}`;
        throw new AppError("invalid_argument", message, { field: "task" });
      }
      if (tasks.has(task)) return task;
      const message = `${limit()}, got ${JSON.stringify(task.slice(0, 200))}.`;
      throw new AppError("permission_denied", message, { tasks: [...tasks] });
    },
  };
}

function notFound({ namespace }: Scope): AppError {
  return new AppError(
    "namespace_not_found",
    `Namespace ${JSON.stringify(namespace)} not found. Check its spelling. A namespace is created on first use, for example ` +
      "when a worker connects, a task, schedule or workflow is defined, or a run is started.",
    { namespace },
  );
}

function restricted({ name }: Caller, what: "namespaces" | "tasks"): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(name)} is restricted to specific ${what}; this call needs access to all ${what}.`,
  );
}

function lacks({ name }: Caller, permission: Permission): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(name)} needs the permission ${permission} for this call.`,
    { permission },
  );
}
