/** What doors may do about API keys and roles. They belong to no namespace. */
import type { IdentityView, KeyRequest, KeyView, RoleView } from "../domain/access.ts";
import type { Quota } from "../store/namespace.ts";
import type { CreatedKey } from "../operations/make-credential.ts";

export interface AccessOperations {
  /** The caller itself. */
  whoAmI(): Promise<IdentityView>;
  /** API keys, newest first, without their secret parts. Only those that give nothing beyond the caller's namespaces. */
  keyList(): Promise<readonly KeyView[]>;
  /**
   * Creates an API key. Its text is shown here and never again.
   *
   * @throws AppError invalid_argument, role_not_found, permission_denied (more than the caller has, or for longer), resource_exhausted
   */
  keyCreate(request: KeyRequest): Promise<CreatedKey>;
  /** Ends a key, and what is open with it within seconds. @throws AppError key_not_found */
  keyRevoke(id: string): Promise<void>;
  /**
   * Opens a session with the rights of the caller, which ends at the latest with the key or token that opens it.
   *
   * @param durationMs default and at most 12 hours
   * @throws AppError invalid_argument, resource_exhausted
   */
  sessionOpen(durationMs: number | undefined): Promise<OpenedSession>;
  /** Ends the session that the caller shows; does nothing for a caller with something else. */
  sessionEnd(): Promise<void>;
  /**
   * Sets the quotas of this namespace; absent ones are lifted. All servers follow within seconds.
   *
   * @throws AppError invalid_argument, permission_denied (a caller of some namespaces)
   */
  quotaPut(quota: NamespaceQuota): Promise<NamespaceQuota>;
  roleList(): Promise<readonly RoleView[]>;
  /** Creates or replaces. @throws AppError invalid_argument, permission_denied, resource_exhausted */
  rolePut(role: NewRole): Promise<RoleView>;
  /** Keys keep its name, which gives nothing any more. @throws AppError role_not_found, invalid_argument (built in) */
  roleDelete(name: string): Promise<void>;
}

interface NamespaceQuota extends Quota {
  /** Jobs that run at the same time, on all servers together. */
  readonly runningMax?: number | undefined;
}

export interface OpenedSession {
  /** What to send instead of the API key. */
  readonly token: string;
  /** An earlier end of its key or token ends it, too. */
  readonly durationMs: number;
}

export interface NewRole {
  readonly name: string;
  readonly permissions: readonly string[];
  readonly description?: string | undefined;
}
