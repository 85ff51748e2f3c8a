/** The operations that create and verify run tokens. */
import { IN_NAMESPACE, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import {
  checkTokenRequest,
  openToken,
  permissionsFor,
  sealToken,
  TOKEN_MS_DEFAULT,
  type RunGrant,
  type TokenRequest,
} from "../domain/run-token.ts";
import type { WorkflowContext } from "./context.ts";
import { requireRun } from "./run-reads.ts";

type OpenedToken = RunGrant & { readonly creatorEnded?: AbortSignal };

export const RUN_TOKENS = {
  /** @throws AppError invalid_argument, run_not_found */
  runTokenCreate: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    alsoNeeds: (_context, request) => permissionsFor(request),
    isChange: true,
    object: ({ runId }) => runId,
    payloads: "none",
    run: async (context: WorkflowContext, request: TokenRequest) => {
      refuse(checkTokenRequest(request));
      const { id: runId } = await requireRun(context, request.runId, false);
      const { namespace, caller, signingKey } = context;
      const { streams, messages, state, subject, expiresInMs = TOKEN_MS_DEFAULT } = request;
      const expiresAtMs = Math.min(Date.now() + expiresInMs, caller.expiresAtMs ?? Infinity);
      const grant = { namespace, runId, streams, messages, state, subject, expiresAtMs };
      const token = sealToken(signingKey, { ...grant, credentialId: caller.credentialId });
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
      const grant = openToken(context.signingKey, token, Date.now());
      if (grant.credentialId === undefined) return grant;
      return { ...grant, creatorEnded: await context.credentialEnd(grant.credentialId) };
    },
  }),
};
