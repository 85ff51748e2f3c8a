/**
 * Decides for one worker whether it understands an input that a subscription or schedule has made, and caches the answers.
 *
 * A current SDK has its templates in its hello. A released SDK (0.3 or earlier) sends them in later calls, which may go to other servers,
 * so they are read from the stored manifests. A wrong `fits` would give a handler an input in the shape of another version.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { SentDeclaration } from "../domain/manifest.ts";
import {
  fitAmong,
  fitOf,
  isScheduleReplaced,
  templatesIn,
  type Fit,
  type Mapping,
  type Template,
  templateHash,
  storedTemplates,
} from "../domain/templates.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import { declaredAround, type Declared } from "../store/declared.ts";
import { TEMPLATES_LABEL, type Labels } from "../../jobs/domain/worker-selector.ts";

/** A released SDK makes its calls directly after its welcome, or none if it declares nothing. */
const CALLS_MS_MAX = 10_000;
/** How long an answer is cached if a later call of the worker can still change it. */
const REREAD_MS = 250;
const REMEMBERED_MAX = 10_000;

export class WorkerTemplates {
  readonly #isPolling: boolean;
  readonly #declarations: readonly SentDeclaration[] | undefined;
  readonly #now: () => number;
  readonly #callsEndMs: number;
  readonly #fits = new Map<string, { readonly fit: Fit; readonly untilMs: number }>();

  constructor({ manifest, isPolling = false }: WorkerHello, now: () => number) {
    this.#isPolling = isPolling;
    this.#declarations = manifest?.declarations;
    this.#now = now;
    this.#callsEndMs = now() + CALLS_MS_MAX;
  }

  /** The hidden label with the hash of all the worker's templates, by which jobs avoid this version. A released SDK gets none. */
  get labels(): Labels {
    const all = this.#declarations
      ?.filter(({ kind }) => kind === "subscription" || kind === "schedule")
      .flatMap((one) =>
        readTemplates(one).map((own) => keyOf(one.target, { ...own, kind: one.kind })),
      );
    return all ? { [TEMPLATES_LABEL]: templateHash(JSON.stringify(all.sort())) } : {};
  }

  /** Answers without the database. @returns undefined if the answer needs a {@link read} */
  known(task: string, mapping: Mapping): Fit | undefined {
    // A polling worker cannot declare templates, so it is not a version of the code that does, and takes all inputs as they are.
    if (this.#isPolling) return "fits";
    const found = this.#fits.get(keyOf(task, mapping));
    if (found !== undefined && found.untilMs > this.#now()) return found.fit;
    const own = this.#own(task, mapping);
    // The worker has schedules for this task, but not the one that has made the input. Only the stored manifests show whether one of the
    // worker's schedules has replaced that one. `fitOf` alone would answer `fits`, so after a rename the handler would get the old input.
    const mayBeReplaced =
      mapping.kind === "schedule" &&
      own?.length !== 0 &&
      own?.every(({ name }) => name !== mapping.name);
    if (own === undefined || mayBeReplaced === true) return undefined;
    return this.#remember(task, mapping, fitOf(mapping, own), Infinity);
  }

  /** Answers from the stored manifests, for a released SDK or for a schedule that the worker lacks. */
  async read(
    db: Db,
    { id, namespaceId }: { readonly id: number; readonly namespaceId: number },
    task: string,
    mapping: Mapping,
  ): Promise<Fit> {
    const isEarly = this.#now() < this.#callsEndMs;
    const all = await declaredAround(db, { namespaceId, kind: mapping.kind, target: task }, id);
    // If no call is linked to the worker, the calls that came after its hello are taken for its own.
    const {
      whole = [],
      later = [],
      linked = later,
    } = Object.groupBy(all, ({ relation }) => relation);
    const own = this.#own(task, mapping);
    if (own !== undefined) {
      const isReplaced = isScheduleReplaced(mapping, own, whole.map(templatesOf));
      return this.#remember(task, mapping, isReplaced ? "lacking" : "fits", Infinity);
    }
    // No current SDK has declared the input's template. The calls of released SDKs can be ambiguous, so those SDKs take each other's inputs
    // as they are.
    if (!whole.flatMap(templatesOf).some(({ hash }) => hash === mapping.hash))
      return this.#remember(task, mapping, "fits", Infinity);
    // Shortly after the hello, the worker's calls may still be on their way. The job is then snoozed, and tried again.
    const fit =
      linked.length === 0 && isEarly ? "unknown" : fitAmong(mapping, linked.map(templatesOf));
    // A further call of the worker can change any answer that is early, guessed from unlinked calls, or `lacking`. If such an answer were
    // cached for good, a worker whose call was merely slow would be denied these jobs until it reconnects.
    const isFinal = !isEarly && linked.length > 0 && fit !== "lacking";
    return this.#remember(task, mapping, fit, isFinal ? Infinity : REREAD_MS);
  }

  #own(task: string, mapping: Mapping): readonly Template[] | undefined {
    return this.#declarations
      ?.filter(({ kind, target }) => kind === mapping.kind && target === task)
      .flatMap(readTemplates);
  }

  #remember(task: string, mapping: Mapping, fit: Fit, forMs: number): Fit {
    if (this.#fits.size >= REMEMBERED_MAX) this.#fits.clear();
    this.#fits.set(keyOf(task, mapping), { fit, untilMs: this.#now() + forMs });
    return fit;
  }
}

function keyOf(
  task: string,
  { kind, name, hash }: Readonly<Record<"kind" | "name" | "hash", string>>,
): string {
  return `${kind} ${name} ${hash} ${task}`;
}

function templatesOf({ definitions }: Declared): readonly Template[] {
  return storedTemplates(definitions);
}

function readTemplates({ read }: SentDeclaration): readonly Template[] {
  try {
    return templatesIn(read());
  } catch (error) {
    // The declaration is invalid. The worker's welcome has reported that already.
    if (error instanceof AppError || error instanceof SyntaxError) return [];
    throw error;
  }
}
