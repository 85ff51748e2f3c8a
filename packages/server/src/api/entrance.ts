/**
 * The only way from the doors to the operations. Binds a call to its caller and its namespace, and refuses what the
 * caller's permissions do not cover.
 */
import { checkName } from "../domain/check-spec.ts";
import {
  DEFAULT_NAMESPACE,
  LOCAL_ADMINISTRATOR,
  type Caller,
  type Permission,
  type Scope,
} from "../domain/scope.ts";
import { AppError } from "../errors.ts";
import { makeNamespace } from "../operations/make-namespace.ts";
import type { Database } from "../store/db.ts";
import { namespaceFind } from "../store/namespace.ts";
import { withRetry } from "../store/retry.ts";
import { audited } from "./audited.ts";
import type { AuditLog } from "./audit-log.ts";
import type { ConnectionFacts } from "./identities.ts";
import type { Operations } from "./operations.ts";
import { whileValid } from "./while-valid.ts";
import { withinTasks } from "./within-tasks.ts";
import { withoutPayloads } from "./without-payloads.ts";
import { SYSTEM_JOB_PERMISSIONS, withoutSystemJobs } from "./without-system-jobs.ts";

export interface Rule {
  /** What the caller needs. Absent: everybody may. */
  readonly permission?: Permission;
  /** What happens in a namespace that does not exist. Absent: the call is refused with namespace_not_found. */
  readonly whenAbsent?: "create" | "allow";
  /** Whether the audit log has it. @default what needs a permission that does not end in `:read` */
  readonly isChange?: boolean;
  /** Whether it concerns all namespaces, so that callers of some cannot use it. */
  readonly isForAll?: true;
}

/** What each operation asks for. An operation without a rule does not compile. */
export const RULES = {
  submit: { permission: "jobs:submit" },
  submitRecover: { permission: "jobs:submit", isChange: false },
  jobGet: { permission: "jobs:read" },
  jobSpecGet: { permission: "payloads:read" },
  attemptList: { permission: "jobs:read" },
  jobList: { permission: "jobs:read" },
  jobCount: { permission: "jobs:read" },
  errorList: { permission: "jobs:read" },
  logList: { permission: "payloads:read" },
  jobCounts: { permission: "jobs:read" },
  watchJob: { permission: "jobs:read" },
  watchEvents: { permission: "jobs:read" },
  cancel: { permission: "jobs:change" },
  cancelMany: { permission: "jobs:change" },
  redrive: { permission: "jobs:redrive" },
  redriveMany: { permission: "jobs:redrive" },
  bulkCancel: { permission: "jobs:change" },
  bulkRedrive: { permission: "jobs:redrive" },
  bulkList: { permission: "jobs:read" },
  bulkGet: { permission: "jobs:read" },
  bulkStop: { permission: "jobs:change" },
  jobHistory: { permission: "queues:read" },
  watchSummary: { permission: "queues:read" },
  queueList: { permission: "queues:read" },
  queuePause: { permission: "queues:change", whenAbsent: "create" },
  queueResume: { permission: "queues:change" },
  limitList: { permission: "queues:read" },
  limitPut: { permission: "queues:change", whenAbsent: "create" },
  limitDelete: { permission: "queues:change" },
  jobExplain: { permission: "jobs:read" },
  runExplain: { permission: "runs:read" },
  queueExplain: { permission: "queues:read" },
  holdList: { permission: "holds:read" },
  holdSet: { permission: "holds:change" },
  holdLift: { permission: "holds:change" },
  taskList: { permission: "tasks:read" },
  taskGet: { permission: "tasks:read" },
  taskPut: { permission: "tasks:change", whenAbsent: "create" },
  workerList: { permission: "workers:read" },
  workerConnect: { permission: "workers:connect", whenAbsent: "create" },
  serverList: { permission: "servers:read", whenAbsent: "allow" },
  refusalList: { permission: "servers:read", whenAbsent: "allow" },
  workerRefuse: { permission: "workers:connect", isChange: false },
  leaderStepDown: { permission: "servers:change", whenAbsent: "allow", isForAll: true },
  serverDrain: { permission: "servers:change", whenAbsent: "allow", isForAll: true },
  scheduleList: { permission: "schedules:read" },
  scheduleGet: { permission: "schedules:read" },
  schedulePreview: { permission: "schedules:read" },
  schedulePlan: { permission: "schedules:read" },
  tickList: { permission: "schedules:read" },
  tickStarts: { permission: "schedules:read" },
  calendarList: { permission: "schedules:read" },
  schedulePut: { permission: "schedules:change", whenAbsent: "create" },
  scheduleApply: { permission: "schedules:change", whenAbsent: "create" },
  scheduleDelete: { permission: "schedules:change" },
  schedulePause: { permission: "schedules:change" },
  scheduleResume: { permission: "schedules:change" },
  scheduleRun: { permission: "schedules:change" },
  scheduleBackfill: { permission: "schedules:change" },
  calendarPut: { permission: "schedules:change", whenAbsent: "create" },
  calendarDelete: { permission: "schedules:change" },
  channelList: { permission: "channels:read" },
  channelApply: { permission: "channels:change", whenAbsent: "create" },
  channelTest: { permission: "channels:change" },
  deliveryList: { permission: "channels:read" },
  secretList: { permission: "secrets:read" },
  secretPut: { permission: "secrets:change", whenAbsent: "create" },
  secretDelete: { permission: "secrets:change" },
  recordList: { permission: "workflows:read" },
  recordPut: { permission: "workflows:change", whenAbsent: "create" },
  recordDelete: { permission: "workflows:change" },
  secretKeyRotate: { permission: "secrets:change", whenAbsent: "allow", isForAll: true },
  workflowList: { permission: "workflows:read" },
  workflowGet: { permission: "workflows:read" },
  workflowPut: { permission: "workflows:change", whenAbsent: "create" },
  workflowVersionList: { permission: "workflows:read" },
  workflowDelete: { permission: "workflows:change" },
  runList: { permission: "runs:read" },
  runWorkList: { permission: "runs:read" },
  stepPlaces: { permission: "workers:connect" },
  runGet: { permission: "runs:read" },
  approvalGet: { whenAbsent: "allow" },
  approvalDecide: { whenAbsent: "allow", isChange: true },
  runApprovalLink: { permission: "runs:change" },
  watchRun: { permission: "runs:read" },
  runLogList: { permission: "payloads:read" },
  runRemove: { permission: "runs:change" },
  runRestart: { permission: "runs:change" },
  runStart: { permission: "runs:start", whenAbsent: "create" },
  runStartMany: { permission: "runs:start", whenAbsent: "create" },
  runStartRecover: { permission: "runs:start", whenAbsent: "create", isChange: false },
  runPause: { permission: "runs:change" },
  runResume: { permission: "runs:change" },
  runCancel: { permission: "runs:change" },
  runSignal: { permission: "runs:change" },
  runRetry: { permission: "runs:change" },
  runRerun: { permission: "runs:change" },
  runSkip: { permission: "runs:change" },
  namespaceList: { permission: "namespaces:read", whenAbsent: "allow" },
  isReady: { whenAbsent: "allow" },
  whoAmI: { whenAbsent: "allow" },
  keyList: { permission: "access:read", whenAbsent: "allow" },
  keyCreate: { permission: "access:change", whenAbsent: "allow" },
  keyRevoke: { permission: "access:change", whenAbsent: "allow" },
  sessionOpen: { whenAbsent: "allow", isChange: true },
  sessionEnd: { whenAbsent: "allow", isChange: true },
  auditList: { permission: "audit:read", whenAbsent: "allow" },
  auditVerify: { permission: "audit:read", whenAbsent: "allow" },
  quotaPut: { permission: "namespaces:change" },
  roleList: { permission: "access:read", whenAbsent: "allow" },
  rolePut: { permission: "access:change", whenAbsent: "allow" },
  roleDelete: { permission: "access:change", whenAbsent: "allow" },
} as const satisfies { readonly [Name in keyof Operations]: Rule };

function isChange(operation: string): boolean {
  if (!isOperation(operation)) return false;
  const { permission, isChange: given }: Rule = RULES[operation];
  return given ?? permission?.endsWith(":read") === false;
}

export interface EntranceRequest {
  /** As the caller named it. Absent: "default". */
  readonly namespace: string | undefined;
  /** What the connection tells of its caller. */
  readonly from?: ConnectionFacts | undefined;
}

export interface Entrance {
  /**
   * The operations for one call. For a caller that entered before they are there at once.
   *
   * @throws AppError unauthenticated, invalid_argument (not a name), unavailable
   */
  enter(request: EntranceRequest): Operations | Promise<Operations>;
  /** The same for a caller that is known, such as this server itself. */
  enterAs(caller: Caller, namespace?: string): Operations | Promise<Operations>;
}

export interface EntranceParts {
  readonly db: Database;
  readonly operationsIn: (scope: Scope) => Operations;
  /** Finds out who calls. @default every caller is the LOCAL_ADMINISTRATOR */
  readonly identify?: ((facts: ConnectionFacts) => Caller | Promise<Caller>) | undefined;
  /** Absent: nothing is recorded. */
  readonly audit?: AuditLog | undefined;
}

/** The id of no namespace. */
const NO_NAMESPACE_ID = 0;

export function createEntrance(parts: EntranceParts): Entrance {
  const { db, operationsIn, identify = () => LOCAL_ADMINISTRATOR, audit } = parts;
  /** Namespaces are never deleted, and their number is bounded. */
  const ids = new Map<string, number>([
    [DEFAULT_NAMESPACE.namespace, DEFAULT_NAMESPACE.namespaceId],
  ]);
  const entered = new WeakMap<Caller, Map<string, Operations>>();

  /** As the caller may use them, with a record of what it does. */
  const forCaller = (operations: Operations, caller: Caller, namespace: string): Operations => {
    const limited = permitted(operations, caller);
    return audit === undefined ? limited : audited(limited, { namespace, caller }, audit, isChange);
  };
  const open = (caller: Caller, namespace: string, namespaceId: number): Operations => {
    const operations = forCaller(
      operationsIn({ namespaceId, namespace, caller }),
      caller,
      namespace,
    );
    const own = entered.get(caller) ?? new Map<string, Operations>();
    entered.set(caller, own.set(namespace, operations));
    ids.set(namespace, namespaceId);
    return operations;
  };
  const find = async (caller: Caller, namespace: string): Promise<Operations> => {
    const problem = checkName("namespace", namespace);
    if (problem !== undefined) {
      throw new AppError("invalid_argument", problem.message, { field: problem.field });
    }
    if (caller.namespaces?.has(namespace) === false) return foreign(caller, namespace);
    const id = await withRetry(db, () => namespaceFind(db, namespace));
    return id === undefined ? absent(caller, namespace) : open(caller, namespace, id);
  };
  /** To this caller it does not exist, whether it does or not. */
  const foreign = (caller: Caller, namespace: string): Operations =>
    forCaller(
      {
        ...operationsIn({ namespaceId: NO_NAMESPACE_ID, namespace, caller }),
        ...refusing(
          (rule) => rule.whenAbsent !== "allow",
          () => namespaceNotFound(namespace),
        ),
      },
      caller,
      namespace,
    );
  const absent = (caller: Caller, namespace: string): Operations => {
    const create = async (): Promise<Operations> =>
      open(caller, namespace, await withRetry(db, () => makeNamespace(db, namespace)));
    const creating: Pick<Operations, Creating> = {
      queuePause: async (...given) => (await create()).queuePause(...given),
      limitPut: async (...given) => (await create()).limitPut(...given),
      taskPut: async (...given) => (await create()).taskPut(...given),
      workerConnect: async (...given) => (await create()).workerConnect(...given),
      schedulePut: async (...given) => (await create()).schedulePut(...given),
      scheduleApply: async (...given) => (await create()).scheduleApply(...given),
      calendarPut: async (...given) => (await create()).calendarPut(...given),
      channelApply: async (...given) => (await create()).channelApply(...given),
      secretPut: async (...given) => (await create()).secretPut(...given),
      recordPut: async (...given) => (await create()).recordPut(...given),
      workflowPut: async (...given) => (await create()).workflowPut(...given),
      runStart: async (...given) => (await create()).runStart(...given),
      runStartMany: async (...given) => (await create()).runStartMany(...given),
      runStartRecover: async (...given) => (await create()).runStartRecover(...given),
    };
    const operations = {
      ...operationsIn({ namespaceId: NO_NAMESPACE_ID, namespace, caller }),
      ...refusing(
        (rule) => rule.whenAbsent === undefined,
        () => namespaceNotFound(namespace),
      ),
      ...creating,
    };
    return forCaller(operations, caller, namespace);
  };

  const enterAs: Entrance["enterAs"] = (caller, namespace = DEFAULT_NAMESPACE.namespace) => {
    const operations = entered.get(caller)?.get(namespace);
    if (operations !== undefined) return operations;
    const id = caller.namespaces?.has(namespace) === false ? undefined : ids.get(namespace);
    return id === undefined ? find(caller, namespace) : open(caller, namespace, id);
  };
  return {
    enterAs,
    enter: ({ namespace, from = {} }) => {
      const caller = identify(from);
      return caller instanceof Promise
        ? caller.then((found) => enterAs(found, namespace))
        : enterAs(caller, namespace);
    },
  };
}

/** The operations that create their namespace. */
type Creating = {
  [Name in keyof typeof RULES]: (typeof RULES)[Name] extends { readonly whenAbsent: "create" }
    ? Name
    : never;
}[keyof typeof RULES];

/** The operations as this caller may use them. One that it has no permission for refuses it, whatever it is given. */
export function permitted(operations: Operations, caller: Caller): Operations {
  const { name, permissions, namespaces, tasks } = caller;
  if (permissions === "all" && namespaces === undefined && tasks === undefined) {
    return whileValid(operations, caller);
  }
  const has = (permission: Permission): boolean =>
    permissions === "all" || permissions.has(permission);
  const readable = has("payloads:read")
    ? operations
    : withoutPayloads(operations, has("workers:connect"));
  // Callers of some tasks can steer no runs, whatever their permissions are.
  const missing = SYSTEM_JOB_PERMISSIONS.find((one) => tasks !== undefined || !has(one));
  const shown =
    missing === undefined
      ? readable
      : { ...readable, ...withoutSystemJobs(readable, name, missing) };
  const limited =
    tasks === undefined
      ? {}
      : {
          ...refusing(
            () => true,
            () => notForSomeTasks(name),
          ),
          ...withinTasks(shown, caller, tasks),
        };
  const forAll =
    namespaces === undefined
      ? {}
      : refusing(
          ({ isForAll }) => isForAll === true,
          () => notForSomeNamespaces(name),
        );
  const refused = refusing(
    ({ permission }) => permission !== undefined && !has(permission),
    ({ permission }) => permissionDenied(name, permission),
  );
  return whileValid({ ...shown, ...limited, ...forAll, ...refused }, caller);
}

type Refusals = {
  [Name in keyof Operations]?: ReturnType<Operations[Name]> extends Promise<unknown>
    ? () => Promise<never>
    : () => never;
};

function refusing(isRefused: (rule: Rule) => boolean, errorOf: (rule: Rule) => AppError): Refusals {
  const refusals: Refusals = {};
  for (const name of Object.keys(RULES).filter(isOperation)) {
    const rule: Rule = RULES[name];
    if (!isRefused(rule)) continue;
    if (isStreamed(name)) {
      refusals[name] = () => {
        throw errorOf(rule);
      };
    } else {
      // Rejected, not thrown: in the middle of a Promise.all, that would leave the earlier promises without a handler.
      refusals[name] = () => Promise.reject(errorOf(rule));
    }
  }
  return refusals;
}

type Streamed = {
  [Name in keyof Operations]: ReturnType<Operations[Name]> extends Promise<unknown> ? never : Name;
}[keyof Operations];

const STREAMED: Readonly<Record<Streamed, true>> = {
  watchJob: true,
  watchEvents: true,
  watchSummary: true,
  watchRun: true,
};

function isStreamed(name: keyof Operations): name is Streamed {
  return Object.hasOwn(STREAMED, name);
}

function isOperation(name: string): name is keyof Operations {
  return name in RULES;
}

function namespaceNotFound(namespace: string): AppError {
  return new AppError(
    "namespace_not_found",
    `Namespace ${JSON.stringify(namespace)} not found. Check its spelling. A namespace is created on first use, for example ` +
      "when a worker connects, a task, schedule or workflow is defined, or a run is started.",
    { namespace },
  );
}

function notForSomeNamespaces(caller: string): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(caller)} is restricted to specific namespaces; this call needs access to all namespaces.`,
  );
}

function notForSomeTasks(caller: string): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(caller)} is restricted to specific tasks; this call needs access to all tasks.`,
  );
}

function permissionDenied(caller: string, permission: Permission | undefined): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(caller)} needs the permission ${permission} for this call.`,
    { permission },
  );
}
