/** Lets calls name a job or run by the id of its outbox entry: before the entry is taken, and when the id is an alias. */
import { backoffMs } from "@baton/sdk/internal";

import { isStream } from "../../app/pipeline.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import type { Scope } from "../../base/scope.ts";
import { Hint } from "../../engine/background/dispatch/hint-listeners.ts";
import type { Call } from "../../engine/server-module.ts";
import type { Location } from "../store/outbox.ts";

/** How long a call waits for its entry to be taken. A watch waits longer, for as long as the entry is expected. */
const WAIT_MS = 2_000;
const POLL_MS = { min: 2, max: 1_000 };
/** An entry that is uncommitted for longer is not expected any more: its transaction probably waits for this very call. */
const UNCOMMITTED_MS_MAX = 10_000;
/** If this server takes no entries, one that waits for longer is not expected any more: there is probably no relay. */
const UNTAKEN_MS_MAX = 60_000;
/** If a call's first argument is an object, the id is in one of these fields. */
const ID_FIELDS = ["jobId", "runId", "to"];

export interface Entries {
  readonly locate: (scope: Scope, id: string) => Promise<Location>;
  readonly isTaking: () => boolean;
  readonly stopping: AbortSignal;
}

export function followEntries(entries: Entries, scope: () => Scope, call: Call): Call {
  return (given) => {
    const answer = call(given);
    const [first] = given;
    const field =
      first instanceof Object
        ? ID_FIELDS.find((name) => isEntryId(Reflect.get(first, name)))
        : undefined;
    const id: unknown = field === undefined ? first : Reflect.get(Object(first), field);
    if (!isEntryId(id)) return answer;

    let location: Location | undefined;
    const again = async (error: unknown): Promise<unknown> => {
      if (!isNotFound(error)) throw error;
      location = await awaitTaken(
        entries,
        scope(),
        id,
        given.find((one) => one instanceof AbortSignal),
      );
      const own = location.detail ?? id;
      return call(given.with(0, field === undefined ? own : { ...Object(first), [field]: own }));
    };
    const explain = (error: unknown): never => {
      if (!isNotFound(error) || location?.state === "alias") throw error;
      const reason =
        location?.state === "unseen"
          ? "The id is of an outbox that this server cannot use, such as one in another database. A relay delivers its entries under other ids."
          : "Its outbox entry was rolled back, discarded or written to another database, or its retention is over.";
      throw new AppError(error.code, `${error.message} ${reason}`, error.details);
    };
    if (!isStream(answer)) return Promise.resolve(answer).catch(again).catch(explain);
    return (async function* () {
      try {
        yield* answer;
      } catch (missing) {
        const second = await again(missing);
        try {
          if (isStream(second)) yield* second;
        } catch (error) {
          explain(error);
        }
      }
    })();
  };
}

/** @param watch ends the call, if that is a watch @throws AppError outbox_pending, outbox_set_aside, unavailable */
async function awaitTaken(
  entries: Entries,
  scope: Scope,
  id: string,
  watch: AbortSignal | undefined,
): Promise<Location> {
  const untilMs = performance.now() + WAIT_MS;
  for (let polls = 0; ; polls += 1) {
    const location = await entries.locate(scope, id);
    const { state, detail: reason } = location;
    if (state === "set_aside") {
      const message = `Outbox entry ${id} was refused with ${reason}. See \`baton outbox list\`, and retry or discard it.`;
      throw new AppError("outbox_set_aside", message, { reason });
    }
    if (state !== "pending" && state !== "uncommitted") return location;
    const { isExpected, why } = outlookOf(location, entries.isTaking());
    const isEarly = reason === null && performance.now() < untilMs;
    // A watch that the server ends must be opened again.
    if (entries.stopping.aborted || watch?.aborted === true)
      throw new AppError("unavailable", `The wait for outbox entry ${id} was interrupted.`);
    if (!isEarly && !(isExpected && watch !== undefined))
      throw new AppError("outbox_pending", `Outbox entry ${id} ${why}`, { isExpected });
    await new Hint().wait(backoffMs(polls, POLL_MS.min, POLL_MS.max), watch);
  }
}

function outlookOf({ state, detail, age_ms: ageMs }: Location, isTaking: boolean) {
  if (state === "uncommitted")
    return {
      isExpected: ageMs < UNCOMMITTED_MS_MAX,
      why: "is not committed. Wait for its result after the commit, outside its transaction.",
    };
  if (detail !== null)
    return { isExpected: true, why: `was refused with ${detail}, and will be retried.` };
  if (isTaking) return { isExpected: true, why: "has not been taken yet." };
  return {
    isExpected: ageMs < UNTAKEN_MS_MAX,
    why: "waits for a relay. Start one, or set BATON_OUTBOX=on.",
  };
}

/** Of the form that `baton_outbox.enqueue` makes. */
function isEntryId(value: unknown): value is string {
  return typeof value === "string" && value.startsWith("8000", 14) && isUuid(value);
}

function isNotFound(error: unknown): error is AppError {
  return (
    error instanceof AppError && (error.code === "job_not_found" || error.code === "run_not_found")
  );
}
