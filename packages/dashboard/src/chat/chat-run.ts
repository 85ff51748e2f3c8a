/** Tells the runs and streams of chats from others. */
import { CALLS, SAY, TURN, TURNS } from "../../../sdk/src/chat/protocol.ts";
import type { Run } from "../gen/api.ts";

/** Whether its steps are those of `durableChat`. The list of streams says it for certain, but needs `payloads:read`. */
export function looksLikeChat({ steps, generation }: Run): boolean {
  return steps.some(
    // A new generation has no turn until the next message.
    ({ name, signal }) => /^begin \d+-\d+$/.test(name) || (generation > 1 && signal === SAY),
  );
}

export function isTurnStream(name: string): boolean {
  return name.startsWith(TURN);
}

export function isChatStream(name: string): boolean {
  return name === TURNS || name === CALLS || isTurnStream(name);
}
