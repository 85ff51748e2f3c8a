/**
 * Everything that differs between `@baton/sdk` and `@baton/sdk/v2`. See docs/defaults.md, and `defaults.py` in the Python SDK.
 *
 * The version belongs to each client, worker, task and workflow, and never to the process: a library that was written for the
 * original defaults may run beside the application. To add a difference, add a field to {@link Defaults}, and read it with
 * `defaultsOf(client, task).field`.
 */

export interface Defaults {
  readonly version: number;
  /** The text `${secret.name}` in an input stays text, whatever the environment says. Only `secret(name)` refers to a secret. */
  readonly isTextLiteral: boolean;
  /** Unknown options and values that JSON would lose are errors, as under `BATON_STRICT`. */
  readonly refusesUntidy: boolean;
  /** `workflow({ run })` defines a durable function. */
  readonly hasOlderFunctions: boolean;
  /** For a task that sets no `maxAttempts`. Undefined leaves the number to the server. */
  readonly taskMaxAttempts: number | undefined;
  /** A retry, a rerun or a skip needs a decision about every step that its plan asks about, also where the server would otherwise only warn. */
  readonly asksBeforeRetry: boolean;
  /** For a task or function that does not set `abortOnLeaseExpiry`. */
  readonly abortsOnLeaseExpiry: boolean;
  /** For a worker that sets no `restartGrace`. Undefined: older code takes over as soon as the worker has drained. */
  readonly restartGraceMs: number | undefined;
  /** A check fails for code that would strand, kill or reorder unfinished work. During a rollout, old callers keep their input schema. */
  readonly protectsOlderWork: boolean;
  /** Every step of a function gets an idempotency key that fits an HTTP header, although older workers then cannot continue its run. */
  readonly shortensAllKeys: boolean;
  /** A function that has caught the failure of an ordered job keeps that key while it sleeps or waits. */
  readonly keepsOrderedKeys: boolean;
  /** A job's `uniqueKey` counts only within its task, unless the call sets `uniqueScope`. */
  readonly scopesKeysToTasks: boolean;
  /** A proxy from `https_proxy` and the other lower-case variables is used only if the server cannot be reached directly. */
  readonly triesDirectRouteFirst: boolean;
}

export const DEFAULTS: { readonly v1: Defaults; readonly v2: Defaults } = {
  v1: {
    version: 1,
    isTextLiteral: false,
    refusesUntidy: false,
    hasOlderFunctions: true,
    taskMaxAttempts: undefined,
    asksBeforeRetry: false,
    abortsOnLeaseExpiry: true,
    restartGraceMs: undefined,
    protectsOlderWork: false,
    shortensAllKeys: false,
    keepsOrderedKeys: false,
    scopesKeysToTasks: false,
    triesDirectRouteFirst: false,
  },
  v2: {
    version: 2,
    isTextLiteral: true,
    refusesUntidy: true,
    hasOlderFunctions: false,
    // The nine delays add up to at most 511 s, and to half of that on average, which outlasts a restart or a failover.
    taskMaxAttempts: 10,
    asksBeforeRetry: true,
    abortsOnLeaseExpiry: false,
    restartGraceMs: 30_000,
    protectsOlderWork: true,
    shortensAllKeys: true,
    keepsOrderedKeys: true,
    scopesKeysToTasks: true,
    triesDirectRouteFirst: true,
  },
};

/** Registered, because `baton worker` reads tasks that a bundled copy of this package has made. Object spread copies it. */
const VERSION = Symbol.for("@baton/sdk defaults");
const VERSIONS = Object.values(DEFAULTS);

/**
 * The newest defaults among the parties of a call.
 *
 * @param parties clients, connections, options, tasks, workflows, `DurableFunction`s, job specs, or results of this function.
 *   Any other value, such as the name of a task, has the original defaults.
 */
export function defaultsOf(...parties: readonly unknown[]): Defaults {
  let newest = DEFAULTS.v1;
  for (const party of parties) {
    if (typeof party !== "object" || party === null) continue;
    const version = VERSION in party ? Number(party[VERSION]) : 0;
    for (const known of VERSIONS) {
      if (known.version > newest.version && (known === party || known.version <= version))
        newest = known;
    }
  }
  return newest;
}

/** Gives these defaults to an object that the SDK has made, and returns that object. */
export function withDefaults<Made extends object>(defaults: Defaults, made: Made): Made {
  if (defaults !== DEFAULTS.v1) Reflect.set(made, VERSION, defaults.version);
  return made;
}

/** The form of a factory, such as `task`, that a versioned entry point exports. Its first parameter must be its options. */
export function versioned<Factory extends (options: never) => unknown>(
  defaults: Defaults,
  factory: Factory,
): Factory {
  return new Proxy(factory, {
    apply(_factory, _this, [given = {}]: unknown[]): unknown {
      // The factory has the message for options that are not an object.
      if (typeof given !== "object" || given === null)
        return Reflect.apply(factory, undefined, [given]);
      // A copy, because the caller may pass the same options to an unversioned factory. An instance of a class keeps its methods.
      const options = { ...given };
      Reflect.setPrototypeOf(options, Reflect.getPrototypeOf(given));
      return Reflect.apply(factory, undefined, [withDefaults(defaults, options)]);
    },
  });
}

let inForce = DEFAULTS.v1;

/** The defaults of the innermost {@link checkedUnder}, for shared checks that do not know their caller. */
export function defaultsInForce(): Defaults {
  return inForce;
}

/**
 * Checks arguments under the defaults of `owner`. They are in force only until `check` returns or first awaits, so concurrent
 * code never sees them. A check that follows an `await` needs its own call of this function.
 */
export function checkedUnder<Result>(owner: unknown, check: () => Result): Result {
  const outer = inForce;
  inForce = defaultsOf(owner);
  try {
    return check();
  } finally {
    inForce = outer;
  }
}

/** Wraps each method of a plain object, such as `client.runs`, in {@link checkedUnder}. */
export function checkingUnder<Api extends object>(owner: unknown, api: Api): Api {
  if (defaultsOf(owner) === DEFAULTS.v1) return api;
  for (const name of Object.keys(api)) {
    const method: unknown = Reflect.get(api, name);
    if (typeof method !== "function") continue;
    Reflect.set(api, name, (...given: unknown[]) =>
      checkedUnder(owner, (): unknown => Reflect.apply(method, api, given)),
    );
  }
  return api;
}
