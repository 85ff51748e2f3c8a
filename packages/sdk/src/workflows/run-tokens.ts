/** Tokens that let a browser use one run, or the runs of one key. See docs/browser.md. */
import { refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { Omittable } from "../jobs/context.ts";
import type { Durations } from "../time/duration.ts";
import { readOptions } from "../time/time-options.ts";
import { checkInt32, checkText } from "../transport/check-message.ts";
import { readKeyAddress } from "./run-address.ts";

export interface RunTokenOptions extends Durations<"expiresIn"> {
  /** Streams that the token can read. A name that ends with `*` matches by prefix. */
  readonly streams?: readonly (string | { readonly name: string })[] | undefined;
  /** Names of the messages that the token allows in `send` and `ask`. */
  readonly messages?: readonly string[] | undefined;
  /** Names of the published values that the token can read. */
  readonly state?: readonly string[] | undefined;
  /** The token's holder, such as a user's id. Message ids are scoped to the subject. Without a subject, they must be random UUIDs. */
  readonly subject?: string | undefined;
  /** At most 24 hours. @default 15 minutes */
  readonly expiresInMs?: number | undefined;
  /** Allows messages above the server's payload limit, such as uploads. */
  readonly messageBytesMax?: number | undefined;
}

/** A unique key. A token for a key always applies to the key's latest run. */
export interface TokenKey {
  readonly workflow: string | { readonly name: string };
  readonly key: string;
  /** Lets a message start a run. The holder of the token can read the input. */
  readonly start?: { readonly input?: unknown } | undefined;
}

export interface RunToken {
  readonly token: string;
  readonly expiresAt: Date;
}

export interface RunTokens extends Omittable<{
  /** Like `create`, but for all runs of a key. It can be called before the key's first run has started. */
  readonly createForKey?: (key: TokenKey, options: RunTokenOptions) => Promise<RunToken>;
}> {
  /**
   * Creates a token for a run. The token is valid only as long as the API key that created it.
   * @throws BatonError run_not_found; permission_denied unless the caller may do all that the token grants
   */
  create(runId: string, options: RunTokenOptions): Promise<RunToken>;
}

interface TokenRequest extends Record<"streams" | "messages" | "state", string[]> {
  readonly subject: string | undefined;
  readonly expiresInMs: number | undefined;
  readonly messageBytesMax: number | undefined;
  readonly key: WireKey | undefined;
}

interface WireKey extends Record<"workflow" | "key", string> {
  readonly startInput: string | undefined;
}

const OPTION_NAMES = ["streams", "messages", "state", "subject", "expiresInMs", "messageBytesMax"];

/** @param send makes the call, over gRPC or HTTP */
export function makeRunTokens(
  send: (
    runId: string,
    request: TokenRequest,
  ) => Promise<{ readonly token: string; readonly expiresAt?: Date | string | undefined }>,
): RunTokens {
  const create = async (
    runId: string,
    key: WireKey | undefined,
    options: RunTokenOptions,
  ): Promise<RunToken> => {
    const { streams, messages, state, subject, expiresInMs, messageBytesMax } = readOptions(
      options,
      OPTION_NAMES,
    );
    checkText("runId", runId);
    if (subject !== undefined) checkText("subject", subject);
    if (expiresInMs !== undefined) checkInt32("expiresInMs", expiresInMs);
    if (messageBytesMax !== undefined) checkInt32("messageBytesMax", messageBytesMax);
    const { token, expiresAt = 0 } = await send(runId, {
      streams: namesOf("streams", streams),
      messages: namesOf("messages", messages),
      state: namesOf("state", state),
      subject,
      expiresInMs,
      messageBytesMax,
      key,
    });
    return { token, expiresAt: new Date(expiresAt) };
  };
  return {
    create: (runId, options) => create(runId, undefined, options),
    createForKey: async (key, options) => create("", keyOf(key), options),
  };
}

function keyOf({ workflow, key, start }: TokenKey): WireKey {
  checkOptionNames(start ?? {}, ["input"]);
  const name = typeof workflow === "string" ? workflow : workflow?.name;
  const startInput = start && jsonText("input", start.input ?? null);
  return { ...readKeyAddress({ workflow: name, key }), startInput };
}

function namesOf(field: string, given: RunTokenOptions["streams"] = []): string[] {
  if (!Array.isArray(given)) refuse(`${field} must be an array of names, got ${shown(given)}`);
  return given.map((one: string | { readonly name: string }) => {
    const name = typeof one === "string" ? one : one?.name;
    checkText(field, name);
    return name;
  });
}
