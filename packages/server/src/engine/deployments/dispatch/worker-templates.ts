/**
 * Decides for one worker whether it understands an input that a subscription or schedule has made, and caches the answers.
 *
 * A wrong `fits` would give a handler an input in the shape of another version.
 */
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { SentDeclaration } from "../domain/manifest.ts";
import {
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
import { declaredAround } from "../store/declared.ts";
import { TEMPLATES_LABEL, type Labels } from "../../jobs/domain/worker-selector.ts";

const REMEMBERED_MAX = 10_000;

export class WorkerTemplates {
  readonly #isPolling: boolean;
  readonly #declarations: readonly SentDeclaration[] | undefined;
  readonly #fits = new Map<string, Fit>();

  constructor({ manifest, isPolling = false }: WorkerHello) {
    this.#isPolling = isPolling;
    this.#declarations = manifest?.declarations;
  }

  /** The hidden label with the hash of all the worker's templates, by which jobs avoid this version. A worker without a manifest gets none. */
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
    if (found !== undefined) return found;
    const own = this.#own(task, mapping);
    // The worker has schedules for this task, but not the one that has made the input. Only the stored manifests show whether one of the
    // worker's schedules has replaced that one. `fitOf` alone would answer `fits`, so after a rename the handler would get the old input.
    const mayBeReplaced =
      mapping.kind === "schedule" &&
      own?.length !== 0 &&
      own?.every(({ name }) => name !== mapping.name);
    if (own === undefined || mayBeReplaced === true) return undefined;
    return this.#remember(task, mapping, fitOf(mapping, own));
  }

  /** Answers from the stored manifests, for a worker without a manifest or for a schedule that the worker lacks. */
  async read(db: Db, namespaceId: number, task: string, mapping: Mapping): Promise<Fit> {
    const declared = await declaredAround(db, { namespaceId, kind: mapping.kind, target: task });
    const all = declared.map(storedTemplates);
    const own = this.#own(task, mapping);
    if (own !== undefined)
      return this.#remember(
        task,
        mapping,
        isScheduleReplaced(mapping, own, all) ? "lacking" : "fits",
      );
    // A worker without a manifest has no templates. It takes an input as it is, unless the template of some other code has made it.
    const isOfCode = all.flat().some(({ hash }) => hash === mapping.hash);
    return this.#remember(task, mapping, isOfCode ? fitOf(mapping, []) : "fits");
  }

  #own(task: string, mapping: Mapping): readonly Template[] | undefined {
    return this.#declarations
      ?.filter(({ kind, target }) => kind === mapping.kind && target === task)
      .flatMap(readTemplates);
  }

  #remember(task: string, mapping: Mapping, fit: Fit): Fit {
    if (this.#fits.size >= REMEMBERED_MAX) this.#fits.clear();
    this.#fits.set(keyOf(task, mapping), fit);
    return fit;
  }
}

function keyOf(
  task: string,
  { kind, name, hash }: Readonly<Record<"kind" | "name" | "hash", string>>,
): string {
  return `${kind} ${name} ${hash} ${task}`;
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
