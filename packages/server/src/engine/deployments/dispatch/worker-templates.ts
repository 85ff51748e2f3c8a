/** Knows which inputs a worker's code understands. */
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
/** For what a call can still change. */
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

  /** None for a released SDK. */
  get labels(): Labels {
    const all = this.#declarations
      ?.filter(({ kind }) => kind === "subscription" || kind === "schedule")
      .flatMap((one) =>
        readTemplates(one).map((own) => keyOf(one.target, { ...own, kind: one.kind })),
      );
    return all ? { [TEMPLATES_LABEL]: templateHash(JSON.stringify(all.sort())) } : {};
  }

  /** @returns undefined if it takes a {@link read} */
  known(task: string, mapping: Mapping): Fit | undefined {
    // It can declare nothing, so it is no version of the code that does.
    if (this.#isPolling) return "fits";
    const found = this.#fits.get(keyOf(task, mapping));
    if (found !== undefined && found.untilMs > this.#now()) return found.fit;
    const own = this.#own(task, mapping);
    const mayBeReplaced =
      mapping.kind === "schedule" &&
      own?.length !== 0 &&
      own?.every(({ name }) => name !== mapping.name);
    if (own === undefined || mayBeReplaced === true) return undefined;
    return this.#remember(task, mapping, fitOf(mapping, own), Infinity);
  }

  /** For a released SDK, or a schedule that the worker lacks. */
  async read(
    db: Db,
    { id, namespaceId }: { readonly id: number; readonly namespaceId: number },
    task: string,
    mapping: Mapping,
  ): Promise<Fit> {
    const isEarly = this.#now() < this.#callsEndMs;
    const all = await declaredAround(db, { namespaceId, kind: mapping.kind, target: task }, id);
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
    // Their calls can be ambiguous, so released SDKs take each other's inputs as they always have.
    if (!whole.flatMap(templatesOf).some(({ hash }) => hash === mapping.hash))
      return this.#remember(task, mapping, "fits", Infinity);
    const fit =
      linked.length === 0 && isEarly ? "unknown" : fitAmong(mapping, linked.map(templatesOf));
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
    // Its welcome has told the worker.
    if (error instanceof AppError || error instanceof SyntaxError) return [];
    throw error;
  }
}
