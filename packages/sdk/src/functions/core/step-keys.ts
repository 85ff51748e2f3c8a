/**
 * The idempotency keys of steps. The cases of test/conformance/step-keys.json specify them.
 *
 * A key ends with the name of its step. If an HTTP header cannot carry that name, the key can take a short form, which ends with a hash.
 * Stored runs can have steps that have used the long form: those of releases before 0.5, and those of 0.5 without its `/v2` imports. A second
 * key could repeat the effect, so a step gets a short key only where no worker has used its long key:
 *
 * - Keys are short after the marker {@link SHORT_KEYS}.
 * - The marker cannot be set if a lost worker may have run a step under its long key. A call can then still begin with a short key,
 *   because the server keeps the key of a call for retries, and no worker has to compute it again.
 *
 * The server imports `formatKey` and `isShortKey` too, to show operators the keys of steps and to keep the short keys of calls.
 */
import { createHash } from "node:crypto";

import { fitsHeader, SHORT_KEYS } from "./fold-record.ts";
import type { Replay } from "./replay.ts";
import type { Step } from "./step.ts";

/** 132 bits. With a run id and one-digit numbers, a key has 63 characters, within the 64 that strict payment APIs accept. */
const HASH_CHARACTERS = 22;
/** The key of a `send` or `ask` is the default id of its message. */
const KEYED_KINDS: ReadonlySet<string> = new Set(["step", "task", "send", "ask"]);

/** @param prefix `<run id>:<generation>` @param mayBeShort allows the short form, which is used only for a name that fits no header */
export function formatKey(
  prefix: string,
  round: number,
  name: string,
  mayBeShort: boolean,
): string {
  if (!mayBeShort || fitsHeader(name)) return `${prefix}:${round}:${name}`;
  const hash = createHash("sha256").update(name).digest("base64url");
  return `${prefix}:${round}-${hash.slice(0, HASH_CHARACTERS)}`;
}

export function isShortKey(key: string | undefined): boolean {
  return key !== undefined && /^[^:]+:\d+:\d+-/.test(key);
}

/** @param mayBeginShort the step takes the short form unless its history shows the long one */
export function keyOf(
  prefix: string,
  { history, cursor }: Replay,
  name: string,
  mayBeginShort = false,
): string {
  const isShort =
    cursor.marker(SHORT_KEYS) === true || (history.hasShortKey.get(name) ?? mayBeginShort);
  return formatKey(prefix, history.roundOf(name), name, isShort);
}

/** Chooses the form of the keys in one execution. */
export class StepKeys {
  readonly #replay: Replay;
  /** `<run id>:<generation>` */
  readonly #prefix: string;
  /** An earlier job may have run the steps that follow from the records up to this number, without recording them. */
  #doubtedTo = -1;
  /** A step whose name fits no header may have begun under its long key, even if it has no record yet. */
  #hasLongKey = false;

  constructor(replay: Replay, prefix: string) {
    [this.#replay, this.#prefix] = [replay, prefix];
  }

  /**
   * Whether a job that ends with this kind of result has left no step unrecorded. The next job may then set the marker. A job that ends as
   * `held` qualifies only if it has got past the records after which an earlier job may have run a step. See `isClean` in docs/protocol.md.
   * After a wrong true, the next job could give a short key to a step that has run under its long one, and it could take effect twice.
   */
  isCleanAfter(kind: string): boolean {
    if (this.#hasLongKey) return false;
    return kind === "suspended" || (kind === "held" && this.#replay.after > this.#doubtedTo);
  }

  /** Call it when a job has read the history. @param isClean no earlier job or attempt has left a step unrecorded */
  startJob(isClean: boolean): void {
    this.#doubtedTo = isClean ? -1 : this.#replay.history.lastNumber;
  }

  /** The step is about to start, or to be cancelled. @returns whether the marker must precede that */
  begin(step: Step): boolean {
    const { cursor, history } = this.#replay;
    const { kind } = step.spec;
    if (fitsHeader(step.name) || !KEYED_KINDS.has(kind)) return false;
    if (cursor.marker(SHORT_KEYS) === true) return false;
    const isDoubted = step.after <= this.#doubtedTo;
    // A lost worker may have come this far, so the marker cannot be set here. But a call takes effect only through its record, so this one
    // can begin with a short key of its own.
    if (isDoubted && isKeptByServer(step)) return false;
    // The marker changes the keys of all steps of the run. If one of them may have used its long key, the marker would give it a second
    // key, and it could take effect twice.
    // `history.hasShortKey` holds only the steps whose names fit no header, so false there means that such a step has a long key. Steps
    // with ordinary names never prevent the marker, because it does not change their keys.
    this.#hasLongKey ||= isDoubted || [...history.hasShortKey.values()].includes(false);
    return !this.#hasLongKey && cursor.mark(SHORT_KEYS);
  }

  /** The idempotency key of a step that starts. */
  of(step: Step): string {
    return keyOf(this.#prefix, this.#replay, keyOwner(step), isKeptByServer(step));
  }
}

/**
 * Whether the server keeps this step's key, so that no worker has to compute it again. That holds for the call of a task, unless a
 * compensation by key needs the key, or the call is itself a recovery.
 */
function isKeptByServer({ spec: { kind, undo, isRecovery } }: Step): boolean {
  return kind === "task" && undo?.by !== "key" && isRecovery !== true;
}

/** The name of the step whose key this step uses. A recovery is another attempt of the step that it recovers. */
export function keyOwner({ name, spec: { isRecovery, compensates = name } }: Step): string {
  return isRecovery === true ? compensates : name;
}
