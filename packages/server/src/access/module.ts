/** Access control: identities, roles, quotas and the audit log. */
import { AUDIT_DAYS_DEFAULT } from "../base/limits.ts";
import { LOCAL_ADMINISTRATOR, type Caller } from "../base/scope.ts";
import { atStart } from "../engine/core.ts";
import {
  dropPartitions,
  historyDays,
  untilDone,
  type Prune,
} from "../engine/background/dispatch/pruner.ts";
import type { Engine } from "../engine/module.ts";
import { every, provide, type Module } from "../engine/server-module.ts";
import { AuditLog } from "./dispatch/audit-log.ts";
import { auditWriter } from "./dispatch/audit-writer.ts";
import { Identities, type ConnectionFacts, type IdentitiesOptions } from "./dispatch/identities.ts";
import { AUDIT } from "./operations/audit.ts";
import type { AccessContext } from "./operations/context.ts";
import { CREDENTIALS } from "./operations/credentials.ts";
import { NAMESPACES } from "./operations/namespaces.ts";
import { ROLES } from "./operations/roles.ts";
import { credentialPrune } from "./store/credential.ts";
import { tokenNamePrune } from "./store/token-name.ts";

/** Interval between writes of the audit log. A server that is killed loses the records since the last write. */
const AUDIT_WRITE_MS = 500;

/** A revoked key is refused, and its streams end, at most this much later on all servers. */
const ACCESS_REFRESH_MS = 2_000;

export const ACCESS_OPERATIONS = { ...CREDENTIALS, ...ROLES, ...NAMESPACES, ...AUDIT };

export interface AccessOptions {
  /** How callers identify themselves. Absent: they need not, and every caller may do everything. */
  readonly access?: Omit<IdentitiesOptions, "db"> | undefined;
  /** Where the audit log goes, see audit-writer.ts. Absent: there is none. */
  readonly audit?: string | undefined;
}

export interface Access extends Module {
  /** Finds out who calls. @throws AppError unauthenticated */
  readonly identify: (facts: ConnectionFacts) => Caller | Promise<Caller>;
  readonly credentialEnd: Identities["endOf"];
  readonly permissionsNow: Identities["permissionsNow"];
  /** Absent: nothing is recorded. */
  readonly audit: AuditLog | undefined;
}

export async function accessModule(
  { core, dependencies }: Engine,
  { access, audit: target }: AccessOptions,
  elsewhere: AccessContext["elsewhere"],
): Promise<Access> {
  const { db, name, onError } = core;
  const audit =
    target === undefined
      ? undefined
      : new AuditLog({ server: name, write: auditWriter(target, db) });
  const identities = new Identities({ ...access, db, onStranger: audit?.addStranger.bind(audit) });
  await atStart(core, () => identities.refreshOnce());
  return {
    identify:
      access === undefined ? () => LOCAL_ADMINISTRATOR : (facts) => identities.identify(facts),
    credentialEnd: (id) => identities.endOf(id),
    permissionsNow: (roles) => identities.permissionsNow(roles),
    audit,
    operations: provide(ACCESS_OPERATIONS, { ...dependencies, identities, elsewhere }),
    loops: {
      refresh_identities: {
        ...every(ACCESS_REFRESH_MS, () => identities.refreshOnce()),
        restsWhileIdle: access === undefined,
      },
      // A loop of its own, so that a slow identity provider does not delay the revocation of API keys.
      ...(access?.verifyToken && {
        recheck_tokens: {
          ...every(ACCESS_REFRESH_MS, () => identities.recheckTokensOnce()),
          restsWhileIdle: false,
        },
      }),
      ...(audit && { write_audit_log: every(AUDIT_WRITE_MS, () => audit.flushOnce()) }),
    },
    prune: pruneAccess,
    close: async () => {
      await audit?.flushOnce().catch(onError);
      await identities.flushUses().catch(onError);
    },
  };
}

const pruneAccess: Prune = (db, retention) => ({
  credential: () => untilDone((limit) => credentialPrune(db, historyDays(retention), limit)),
  token_name: () => untilDone((limit) => tokenNamePrune(db, limit)),
  ...dropPartitions(db, retention.auditDays ?? AUDIT_DAYS_DEFAULT, "audit"),
});
