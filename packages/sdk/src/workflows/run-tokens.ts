/** Tokens that let a browser use one run. See docs/browser.md. */
import { refuse } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { checkInt32, checkText } from "../transport/check-message.ts";

export interface RunTokenOptions extends Durations<"expiresIn"> {
  /** Streams that it can read. */
  readonly streams?: readonly (string | { readonly name: string })[] | undefined;
  /** Names of messages that it can send and ask. */
  readonly messages?: readonly string[] | undefined;
  /** Names of published values that it can read. */
  readonly state?: readonly string[] | undefined;
  /** Who gets it, such as a user's id. Each subject has message ids of its own. Without one, they must be random UUIDs. */
  readonly subject?: string | undefined;
  /** At most 24 hours. @default 15 minutes */
  readonly expiresInMs?: number | undefined;
}

export interface RunToken {
  readonly token: string;
  readonly expiresAt: Date;
}

export interface RunTokens {
  /** It ends with the key that has made it. @throws BatonError run_not_found; permission_denied unless the caller may do all that it grants */
  create(runId: string, options: RunTokenOptions): Promise<RunToken>;
}

interface TokenRequest extends Record<"streams" | "messages" | "state", string[]> {
  readonly subject: string | undefined;
  readonly expiresInMs: number | undefined;
}

const OPTION_NAMES = ["streams", "messages", "state", "subject", "expiresInMs"];

/** @param send makes the call, over gRPC or HTTP */
export function makeRunTokens(
  send: (
    runId: string,
    request: TokenRequest,
  ) => Promise<{ readonly token: string; readonly expiresAt?: Date | string | undefined }>,
): RunTokens {
  return {
    create: async (runId, options) => {
      const { streams, messages, state, subject, expiresInMs } = readOptions(options, OPTION_NAMES);
      checkText("runId", runId);
      if (subject !== undefined) checkText("subject", subject);
      if (expiresInMs !== undefined) checkInt32("expiresInMs", expiresInMs);
      const { token, expiresAt = 0 } = await send(runId, {
        streams: namesOf("streams", streams),
        messages: namesOf("messages", messages),
        state: namesOf("state", state),
        subject,
        expiresInMs,
      });
      return { token, expiresAt: new Date(expiresAt) };
    },
  };
}

function namesOf(field: string, given: RunTokenOptions["streams"] = []): string[] {
  if (!Array.isArray(given)) refuse(`${field} must be an array of names, got ${shown(given)}`);
  return given.map((one: string | { readonly name: string }) => {
    const name = typeof one === "string" ? one : one?.name;
    checkText(field, name);
    return name;
  });
}
