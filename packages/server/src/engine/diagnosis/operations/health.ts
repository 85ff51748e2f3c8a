/** Operations that show whether an installation works: its background loops, the list of risks, and the diagnosis of `baton doctor`. */
import { GLOBAL, IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { checkDatabase } from "../../../db/check-database.ts";
import { read } from "../../../db/read.ts";
import type { SharedRead } from "../../background/dispatch/shared-reads.ts";
import { byHarm, riskFindings, riskViews } from "../../risks/domain/risk-list.ts";
import type { DiagnosisView, LoopView } from "../../risks/domain/health-view.ts";
import { RISK_PAYLOADS, type RiskView } from "../../risks/domain/risk-view.ts";
import { quarantineList } from "../../background/store/quarantine.ts";
import { serverList } from "../../cluster/store/server.ts";
import type { EngineContext } from "../../context.ts";

const READS = { ...GLOBAL, permission: "servers:read", object: "none", payloads: "none" } as const;

export const HEALTH = {
  /** The background loops of all running servers. Without their errors, which can quote data of any namespace. */
  loopList: operation({
    ...READS,
    run: async ({ reads, loopReports }: EngineContext): Promise<readonly LoopView[]> =>
      (await read(reads, () => loopReports.list())).map(({ error: _error, ...loop }) => loop),
  }),
  /** What needs a person in the namespace and in the installation, as far as the caller may see it. */
  riskList: operation({
    ...IN_NAMESPACE,
    permission: "jobs:read",
    // The reader applies the caller's tasks and other permissions, before it counts.
    tasks: "unrestricted",
    object: "none",
    payloads: RISK_PAYLOADS,
    run: (context: EngineContext, shared?: SharedRead): Promise<readonly RiskView[]> => {
      const { risks, sharedRisks, namespaceId, caller } = context;
      // The caller's rights are part of the cache key. Otherwise a restricted caller could get a list that was read for an administrator.
      const rights = [caller.permissions, caller.tasks, caller.namespaces].map((one) =>
        typeof one === "object" ? [...one] : one,
      );
      return sharedRisks.read([namespaceId, rights], shared, async () =>
        riskViews(await risks.find(context, { hasNotices: true })),
      );
    },
  }),
  /** Checks the whole installation. */
  diagnose: operation({
    ...READS,
    alsoNeeds: () => ["payloads:read"],
    needsAllNamespaces: true,
    run: ({
      reads,
      replica,
      risks,
      databaseConnections,
      connectionCount,
      checkSetup,
      namespaceId,
      caller,
    }: EngineContext): Promise<DiagnosisView> =>
      read(reads, async () => {
        const found = await risks.find(undefined, { shouldRetry: true });
        const servers = await serverList(reads, { namespaceId, caller });
        const findings = [
          ...(checkSetup?.(servers.filter(({ isAlive }) => isAlive).length) ?? []),
          ...(await checkDatabase(reads, {
            databaseConnections,
            connectionCount: connectionCount?.(),
          })),
          ...((await replica?.examine()) ?? []),
          ...riskFindings(found),
        ];
        return {
          findings: findings.toSorted(byHarm),
          risks: riskViews(found),
          setAside: await quarantineList(reads),
        };
      }),
  }),
};
