/** A web server waits for open responses before it stops, and an event stream has no end of its own. */
import { PassThrough, type Readable } from "node:stream";

import type { Answer } from "./proxy.ts";

/** How often a stream checks for a shutdown. Its client resumes an ended stream, here or at another replica. */
const CHECK_MS = 1_000;

/** The answer's body. An event stream ends when the application closes, which is polled because Node's servers emit no event for it. */
export function bodyUntil(isClosing: () => boolean, { headers, body }: Answer): Readable {
  if (!headers["content-type"]?.startsWith("text/event-stream")) return body;
  const events = new PassThrough();
  const timer = setTimeout(() => {
    timer.refresh();
    if (!isClosing()) return;
    body.unpipe(events);
    // If the stream is still open at the check after its end, the client has stopped reading.
    if (events.writableEnded) events.destroy();
    else events.end();
  }, CHECK_MS).unref();
  events.once("close", () => {
    clearTimeout(timer);
    body.destroy();
  });
  return body.on("error", (error) => events.destroy(error)).pipe(events);
}
