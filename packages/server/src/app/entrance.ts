/** The only way from the APIs to the operations. Binds them to a caller and a namespace. */
import type { ConnectionFacts } from "../access/dispatch/identities.ts";
import type { Access } from "../access/module.ts";
import { AppError } from "../base/errors.ts";
import { checkName } from "../base/names.ts";
import { refuse } from "../base/pages.ts";
import { DEFAULT_NAMESPACE, type Caller, type Scope } from "../base/scope.ts";
import type { Database } from "../db/db.ts";
import { requireReplicated } from "../db/replication.ts";
import { withRetry } from "../db/retry.ts";
import type { Call, Module, Provided } from "../engine/server-module.ts";
import { namespaceFind } from "../engine/jobs/store/namespace.ts";
import { makeNamespace } from "../engine/jobs/transactions/make-namespace.ts";
import type { Homes } from "../homes/dispatch/homes.ts";
import { requestRecordOf } from "./dispatch/request-record.ts";
import type { Operations } from "./operations.ts";
import { Pipeline, type AnyDeclaration, type Place } from "./pipeline.ts";

export interface EntranceRequest {
  /** As the caller named it. Absent: "default". */
  readonly namespace: string | undefined;
  /** What the connection tells of its caller. */
  readonly from?: ConnectionFacts | undefined;
  /** For a route without credentials: who calls. Unlike with `enterAs`, rate limits apply. */
  readonly as?: Caller | undefined;
  /** How many calls the rate limits count; a negative number refunds them. @default 1 */
  readonly calls?: number;
}

export interface Entrance {
  /**
   * The operations for one call. They are cached per caller and namespace, and then returned synchronously.
   *
   * @throws AppError unauthenticated, invalid_argument (not a name), unavailable
   */
  enter(request: EntranceRequest): Operations | Promise<Operations>;
  /** The same for a caller that is known, such as this server itself. */
  enterAs(caller: Caller, namespace?: string): Operations | Promise<Operations>;
}

interface EntranceParts extends Pick<Access, "identify" | "audit"> {
  readonly db: Database;
  /** Of all modules. */
  readonly provided: readonly Provided[];
  readonly around?: Module["around"];
  readonly homes?: Homes;
}

/** The id of no namespace. */
const NO_NAMESPACE_ID = 0;

export function createEntrance({
  db,
  provided,
  identify,
  audit,
  around,
  homes,
}: EntranceParts): Entrance {
  /** Namespaces are never deleted, and their number is bounded. */
  const ids = new Map<string, number>();
  if (!homes?.elsewhere(DEFAULT_NAMESPACE.namespace))
    ids.set(DEFAULT_NAMESPACE.namespace, DEFAULT_NAMESPACE.namespaceId);
  const entered = new WeakMap<Caller, Map<string, Operations>>();

  const replicated = (): Promise<void> => withRetry(db, () => requireReplicated(db));
  const bind = (scope: Scope, namespace: Place["namespace"]): Operations => {
    const places: { context: Scope; namespace: Place["namespace"] }[] = [];
    const pipelines = provided.flatMap(({ declarations, dependencies }) => {
      const create = async (): Promise<Scope> => {
        await homes?.claim(scope.namespace);
        const namespaceId = await withRetry(db, () => makeNamespace(db, scope.namespace));
        // A worker's stream keeps these operations for its checkpoints and chunks.
        for (const one of places) {
          one.context = { ...one.context, namespaceId };
          one.namespace = "existing";
        }
        return place.context;
      };
      const place = {
        context: { ...dependencies, ...scope },
        namespace,
        create,
        replicated,
        audit,
      };
      places.push(place);
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `operation` and `provide` have checked the types
      const named = Object.entries(declarations as Record<string, AnyDeclaration>);
      return named.map(([name, declared]) => [name, new Pipeline(name, declared, place)] as const);
    });
    const current = (): Scope => places[0]?.context ?? scope;
    const operations = operationsOf(db, new Map(pipelines), scope, (name, pipeline) => {
      const call: Call = (given) => pipeline.call(given);
      const isPermitted = (): boolean =>
        current().namespaceId !== NO_NAMESPACE_ID && pipeline.refusal === undefined;
      return around?.({ name, scope: current, isPermitted }, call) ?? call;
    });
    return namespace instanceof AppError ? { ...operations, homeRefusal: namespace } : operations;
  };
  const keep = (scope: Scope, place: Place["namespace"]): Operations => {
    const own = entered.get(scope.caller) ?? new Map<string, Operations>();
    const operations = own.get(scope.namespace) ?? bind(scope, place);
    entered.set(scope.caller, own.set(scope.namespace, operations));
    return operations;
  };
  const open = (caller: Caller, namespace: string, namespaceId: number): Operations => {
    ids.set(namespace, namespaceId);
    return keep({ namespaceId, namespace, caller }, "existing");
  };
  const find = async (caller: Caller, namespace: string): Promise<Operations> => {
    refuse(checkName("namespace", namespace));
    const nowhere = { namespaceId: NO_NAMESPACE_ID, namespace, caller };
    if (caller.namespaces?.has(namespace) === false) return bind(nowhere, "foreign");
    const elsewhere = homes?.elsewhere(namespace);
    // Health checks and other calls without a namespace come this way. To keep all others would exceed the cache's bound.
    if (elsewhere)
      return (namespace === DEFAULT_NAMESPACE.namespace ? keep : bind)(nowhere, elsewhere);
    const id = await withRetry(db, () => namespaceFind(db, namespace));
    if (id !== undefined) return open(caller, namespace, id);
    return bind(nowhere, (await homes?.refusalOf(namespace)) ?? "absent");
  };

  const enterAs: Entrance["enterAs"] = (caller, namespace = DEFAULT_NAMESPACE.namespace) => {
    const operations = entered.get(caller)?.get(namespace);
    if (operations !== undefined) return operations;
    const id = caller.namespaces?.has(namespace) === false ? undefined : ids.get(namespace);
    return id === undefined ? find(caller, namespace) : open(caller, namespace, id);
  };
  return {
    enterAs,
    enter: ({ namespace, from = {}, as }) => {
      const caller = as === undefined ? identify(from) : { ...as, address: from.address };
      return caller instanceof Promise
        ? caller.then(
            (found) => enterAs(found, namespace),
            (error: unknown) => {
              throw namingHome(
                error,
                namespace === undefined ? undefined : homes?.elsewhere(namespace),
              );
            },
          )
        : enterAs(caller, namespace);
    },
  };
}

/** Each installation has its own API keys, so a misrouted call usually fails at its key. */
function namingHome(error: unknown, elsewhere: AppError | undefined): unknown {
  if (!elsewhere || !(error instanceof AppError) || error.code !== "unauthenticated") return error;
  const details = { ...error.details, ...elsewhere.details };
  return new AppError(error.code, `${error.message} ${elsewhere.message}`, details);
}

function operationsOf(
  db: Database,
  pipelines: ReadonlyMap<string, Pipeline>,
  scope: Scope,
  callOf: (name: string, pipeline: Pipeline) => Call,
): Operations {
  const calls = [...pipelines].map(([name, pipeline]) => {
    const call = callOf(name, pipeline);
    return [name, (...given: unknown[]) => call(given)];
  });
  const refusalOf: Operations["refusalOf"] = (names, object) => {
    const asked = names.map((name) => pipelines.get(name));
    const refusal = asked[0]?.refusal;
    if (refusal === undefined || !asked.every((pipeline) => pipeline?.refusal)) return undefined;
    asked[0]?.record(refusal.code, { object });
    return refusal;
  };
  const noteDenied: Operations["noteDenied"] = (name, object) =>
    pipelines.get(name)?.record("permission_denied", { object });
  const requestRecord: Operations["requestRecord"] = (request) =>
    requestRecordOf(db, scope, request);
  // oxlint-disable-next-line typescript/no-unsafe-return -- the keys are those of DECLARATIONS, see `startApp`
  return {
    ...Object.fromEntries(calls),
    refusalOf,
    noteDenied,
    requestRecord,
    callerName: scope.caller.name,
    namespace: scope.namespace,
  };
}
