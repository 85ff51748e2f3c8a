/** Gives a handler's calls through the fetch client the automatic keys of jobs/follow-up-keys.ts. Otherwise its retry would repeat them. */
import { callingFollowUps, givingKeysBack } from "../portable/calling-handler.ts";

/**
 * Calls `send` with the given key, or with an automatic one. Outside of a handler, there is none.
 *
 * @param content the parts of the call that are the same in every attempt
 */
export async function withFollowUpKey<Answer>(
  kind: string,
  given: string | undefined,
  content: () => string | Promise<string>,
  send: (key: string | undefined) => Promise<Answer>,
): Promise<Answer> {
  const followUps = given === undefined ? callingFollowUps() : undefined;
  if (followUps === undefined) return send(given);
  const taken = followUps.take(`fetch ${kind}`, new TextEncoder().encode(await content()), false);
  return givingKeysBack([taken], send(taken.key));
}
