/** The part of the client that is about what code declares. */
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/deployment.ts";
import { toWireTaskDefinition } from "../jobs/job-spec.ts";
import type { Calls } from "../transport/services.ts";
import { manifestOf } from "../worker/declare/manifest.ts";
import { messageOf } from "../worker/job-error.ts";
import {
  resolveWorkerOptions,
  type FunctionWorkerOptions,
  type WorkerOptions,
} from "../worker/options.ts";

/** The manifests of a namespace, the code versions of its functions, and where they differ from what is in force. */
export interface DeploymentList extends View<wire.DeploymentList> {}

/** What a deployment would change, and why it may be unsafe. */
export interface DeploymentCheck extends View<wire.DeploymentCheck> {}

/** What code can declare. */
export type DeclaredKind = "task" | "limit" | "workflow" | "subscription" | "schedule";

/** What the running code declares, and what is in force. */
export interface Deployments {
  /** Without the kinds that the caller may not read. */
  list(): Promise<DeploymentList>;
  /**
   * What would change once workers with these options have replaced the others of their application. It stores nothing.
   * `workflows.check` finds the runs that would pause.
   */
  check(worker: WorkerOptions | FunctionWorkerOptions): Promise<DeploymentCheck>;
  /**
   * Ends an override, or hands a subscription or schedule to the code that declares it. It is pending until such code has a worker.
   *
   * @param name of a subscription: its id
   */
  reset(kind: DeclaredKind, name: string): Promise<{ readonly isPending: boolean }>;
  /**
   * Puts the declarations of one version of an application in force, whichever workers run, until {@link unsetCurrent}. After the rollback of
   * a promoted version, `kept` has the work that stays with that version.
   *
   * @param version a `version` or `codeVersion` with which a worker has connected
   * @throws BatonError change_refused
   */
  setCurrent(
    source: string,
    version: string,
  ): Promise<{ readonly hasWorkers: boolean; readonly kept?: View<wire.AbortedVersion> }>;
  /** Lets the newest running version apply again. */
  unsetCurrent(source: string): Promise<{ readonly wasSet: boolean }>;
  /**
   * Gives one version a share of the new jobs and runs. The current version gets the rest, and its declarations stay in force. If no
   * version is set as current, the only other running one becomes current.
   *
   * @param version its workers need not have connected yet
   * @param percent 0 to 100
   * @throws BatonError change_refused
   */
  share(
    source: string,
    version: string,
    percent: number,
  ): Promise<{ readonly current: string; readonly hasWorkers: boolean }>;
  /** Makes the version with the share current, and gives it all work. For the current version, this releases the runs that others keep. @throws BatonError change_refused */
  promote(source: string, version: string): Promise<{ readonly hasWorkers: boolean }>;
  /** Ends a share. Its version keeps its unfinished runs, and gets no other work. @throws BatonError change_refused */
  abort(source: string, version: string): Promise<View<wire.AbortedVersion>>;
  /** Attempts, failures and durations by task and version, for the jobs created since the application's latest share began. */
  compare(source: string): Promise<View<wire.VersionComparison>>;
}

export function makeDeployments({ services: { deployments }, ask }: Calls): Deployments {
  return {
    list: async () => toView(await ask(deployments.list, {})),
    check: async (worker) => {
      const settings = resolveWorkerOptions(worker);
      const refused: wire.DeploymentDanger[] = [];
      const manifest = await manifestOf(settings, (error) => {
        refused.push({ kind: "refused", message: messageOf(error) });
        return undefined;
      });
      const definitions = [...settings.tasks.values()].map(toWireTaskDefinition);
      const queues = [...(worker.queues ?? [])];
      const check = await ask(deployments.check, { definitions, manifest, queues });
      return toView({ ...check, dangers: [...refused, ...check.dangers] });
    },
    reset: (kind, name) => ask(deployments.reset, { kind, name }),
    setCurrent: async (source, version) => {
      const { hasWorkers, kept } = await ask(deployments.setCurrent, { source, version });
      return { hasWorkers, ...(kept && { kept: toView(kept) }) };
    },
    unsetCurrent: (source) => ask(deployments.unsetCurrent, { source }),
    share: (source, version, percent) => ask(deployments.share, { source, version, percent }),
    promote: async (source, version) => {
      const { hasWorkers } = await ask(deployments.promote, { source, version });
      return { hasWorkers };
    },
    abort: async (source, version) => toView(await ask(deployments.abort, { source, version })),
    compare: async (source) => toView(await ask(deployments.compare, { source })),
  };
}
