/** A web server waits for open responses before it stops, and an event stream has no end of its own. */
import { PassThrough, type Readable } from "node:stream";

import type { Answer } from "./proxy.ts";

/** Also how long a stream lasts that is opened during a shutdown. Its client resumes it, here or at another replica. */
const CHECK_MS = 1_000;

/** The answer's body. That of an event stream ends when the application closes, of which Node's servers emit no event. */
export function bodyUntil(isClosing: () => boolean, { headers, body }: Answer): Readable {
  if (!headers["content-type"]?.startsWith("text/event-stream")) return body;
  const events = new PassThrough();
  const timer = setTimeout(() => {
    timer.refresh();
    if (!isClosing()) return;
    body.unpipe(events);
    // The second time, its client has stopped reading.
    if (events.writableEnded) events.destroy();
    else events.end();
  }, CHECK_MS).unref();
  events.once("close", () => {
    clearTimeout(timer);
    body.destroy();
  });
  return body.on("error", (error) => events.destroy(error)).pipe(events);
}
