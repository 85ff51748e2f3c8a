/**
 * The operations that create and verify run tokens. A token never has more rights than its creator: it ends when the creator's credential
 * expires or is revoked, or when the creator's roles lose a permission that the token needs.
 */
import { AppError } from "../../../base/errors.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import {
  checkTokenRequest,
  openToken,
  permissionsFor,
  scopeOf,
  sealToken,
  TOKEN_MS_DEFAULT,
  type RunGrant,
  type TokenRequest,
} from "../domain/run-token.ts";
import { checkAddress } from "../domain/message.ts";
import type { WorkflowContext } from "../../context.ts";
import { requireRun } from "./run-reads.ts";

/**
 * A grant with those roles of its creator that give it a needed permission. `roles` is absent if the creator's rights come from no roles.
 */
type SealedGrant = RunGrant & { readonly roles?: readonly string[] | undefined };
type OpenedToken = RunGrant & { readonly creatorEnded?: AbortSignal };

export const RUN_TOKENS = {
  /** @throws AppError invalid_argument, run_not_found */
  runTokenCreate: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    alsoNeeds: (_context, request) => permissionsFor(request),
    isChange: true,
    object: (request) => scopeOf(request),
    payloads: "none",
    run: async (context: WorkflowContext, request: TokenRequest) => {
      refuse(checkTokenRequest(request));
      const { key, messageBytesMax } = request;
      if (key !== undefined) checkAddress(key);
      const runId = key ? "" : (await requireRun(context, request.runId, false)).id;
      const { namespace, caller, signingKey } = context;
      const { streams, messages, state, subject, expiresInMs = TOKEN_MS_DEFAULT } = request;
      const expiresAtMs = Math.min(Date.now() + expiresInMs, caller.expiresAtMs ?? Infinity);
      const names = { streams, messages, state };
      const grant = { namespace, runId, key, ...names, subject, messageBytesMax, expiresAtMs };
      const needed = permissionsFor(request);
      // The token carries the creator's relevant roles, so that `runTokenOpen` can check at each use what those roles still permit.
      // Otherwise a browser could go on sending messages for up to a day after an administrator has taken that permission from the role.
      const roles = caller.roles?.filter((role) =>
        needed.some((one) => context.permissionsNow([role]).permissions.has(one)),
      );
      const sealed: SealedGrant = { ...grant, credentialId: caller.credentialId, roles };
      const token = sealToken(signingKey, sealed);
      return { token, expiresAt: new Date(expiresAtMs) };
    },
  }),
  /** What a token grants. @throws AppError unauthenticated */
  runTokenOpen: operation({
    permission: "none",
    namespace: "none",
    tasks: "unrestricted",
    object: "none",
    payloads: "none",
    run: async (context: WorkflowContext, token: string): Promise<OpenedToken> => {
      const { roles, ...grant }: SealedGrant = openToken(context.signingKey, token, Date.now());
      const now = roles && context.permissionsNow(roles);
      const lost = permissionsFor(grant).find((one) => now?.permissions.has(one) === false);
      if (lost !== undefined) {
        const message = `The creator of the run token has lost the permission ${lost}.`;
        throw new AppError("unauthenticated", message, { reason: "revoked" });
      }
      // A stream can stay open long after this check. The signal ends it when the permissions change or the credential ends.
      const ends = now ? [now.changed] : [];
      if (grant.credentialId !== undefined)
        ends.push(await context.credentialEnd(grant.credentialId));
      return { ...grant, creatorEnded: AbortSignal.any(ends) };
    },
  }),
};
