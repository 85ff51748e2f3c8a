/**
 * Reads the one list of what needs a person (ADR 27), by asking the sources of all modules. Each source has its own transaction and time
 * limit, so a slow or broken one does not hide the others. Its kinds are then reported as `check_failed`, because leaving them out would
 * look like an all-clear.
 *
 * Its readers are the list of risks, `baton doctor`, `baton explain` (with `of`), the metrics, and the notifications about risks.
 */
import { reasonOf } from "../../../base/error-reason.ts";
import { LOCAL_ADMINISTRATOR, type Scope } from "../../../base/scope.ts";
import type { Database, Db } from "../../../db/db.ts";
import {
  maySee,
  maySeeInstallation,
  maySeeKind,
  type Found,
  type RiskQuery,
} from "../domain/risk-list.ts";
import { severityOf, type RiskKind } from "../domain/risks.ts";
import { riskTimeoutsSet } from "../store/risk.ts";

export interface RiskSource {
  readonly kinds: readonly RiskKind[];
  /** Whether the source can find the risks of one job or run, by `query.workId`. Only such sources are asked about one. */
  readonly explains?: readonly ("job" | "run")[];
  /**
   * Finds the subjects. It must use only `db`, which has time limits. It must filter by `query` before it applies its limit, or a flood
   * in one namespace would hide the risks of another.
   */
  readonly find: (db: Db, query: RiskQuery) => Promise<readonly Found[]>;
}

interface FindOptions {
  /** Only the risks of this job or run. */
  readonly of?: { readonly kind: "job" | "run"; readonly id: string };
  /** Only these kinds. */
  readonly kinds?: readonly RiskKind[];
  readonly hasNotices?: true;
  /** Asks a source again that has timed out, while time is left. Otherwise a short lock would fail `doctor` in a pipeline. */
  readonly shouldRetry?: true;
}

/** The most sources that are asked at once. It leaves a connection of the pool to other reads. */
const CONCURRENT_MAX = 3;
const TIMEOUTS = { statementMs: 3_000, lockMs: 500 };
/** Below the 8 s for which `baton doctor` waits. */
const LIST_MS_MAX = 6_000;

export class RiskReader {
  readonly sources: RiskSource[] = [];
  readonly #reads: Database;

  constructor(reads: Database) {
    this.#reads = reads;
  }

  /**
   * Never throws: a kind that cannot be read is a subject of `check_failed`, so that no reader takes it for healthy.
   *
   * @param scope absent: everything of all namespaces
   */
  async find(
    scope?: Scope,
    { of, kinds: asked, hasNotices, shouldRetry }: FindOptions = {},
  ): Promise<readonly Found[]> {
    const caller = scope?.caller ?? LOCAL_ADMINISTRATOR;
    const query = {
      namespaceId: scope?.namespaceId,
      tasks: caller.tasks && [...caller.tasks],
      workId: of?.id,
      isThorough: shouldRetry,
    };
    const isAsked = (kind: RiskKind): boolean => asked?.includes(kind) ?? true;
    const wantedOf = ({ kinds }: RiskSource) =>
      kinds.filter(
        (kind) =>
          isAsked(kind) &&
          maySeeKind(caller, kind) &&
          (hasNotices ?? severityOf(kind) !== "notice"),
      );
    const sources = this.sources.filter(
      (one) => wantedOf(one).length > 0 && (of === undefined || one.explains?.includes(of.kind)),
    );
    const answers = await this.#ask(sources, query, shouldRetry);
    return sources.flatMap((source): readonly Found[] => {
      const answer = answers.get(source) ?? `No answer within ${LIST_MS_MAX} ms.`;
      if (typeof answer !== "string")
        return answer.filter((one) => isAsked(one.kind) && maySee(caller, one));
      return wantedOf(source).map((name) => ({
        kind: "check_failed",
        namespace: scope?.namespace ?? null,
        name,
        detail: maySeeInstallation(caller) ? answer : undefined,
      }));
    });
  }

  /** @returns what each source has found in time, or why it has failed */
  async #ask(
    sources: readonly RiskSource[],
    query: RiskQuery,
    shouldRetry = false,
  ): Promise<ReadonlyMap<RiskSource, readonly Found[] | string>> {
    const answers = new Map<RiskSource, readonly Found[] | string>();
    const waiting = [...sources];
    let isOver = false;
    const work = async (): Promise<void> => {
      for (let source = waiting.shift(); source; source = waiting.shift()) {
        const startMs = performance.now();
        const answer = await this.#askOne(source, query).catch(reasonOf);
        if (isOver) return;
        answers.set(source, answer);
        // A failure that came sooner than the shortest timeout is no timeout, and a retry would only repeat it.
        const hasTimedOut =
          typeof answer === "string" && performance.now() - startMs >= TIMEOUTS.lockMs;
        if (shouldRetry && hasTimedOut) waiting.push(source);
      }
    };
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, LIST_MS_MAX);
    await Promise.race([Promise.all(Array.from({ length: CONCURRENT_MAX }, work)), late.promise]);
    clearTimeout(timer);
    isOver = true;
    // Sources that have failed are asked last next time. Otherwise a few slow ones would use up the whole time again, and the others would
    // never be asked.
    const hasFailed = (one: RiskSource): number => Number(typeof answers.get(one) === "string");
    this.sources.sort((a, b) => hasFailed(a) - hasFailed(b));
    return answers;
  }

  #askOne({ find }: RiskSource, query: RiskQuery): Promise<readonly Found[]> {
    return this.#reads.transaction(async (tx) => {
      await riskTimeoutsSet(tx.unawaited(), TIMEOUTS);
      // PostgreSQL's timeout applies to each statement alone. This one refuses further statements once that time is over, so that a source
      // with many statements returns its connection too. A statement that has begun still gets its full time.
      const over = AbortSignal.timeout(TIMEOUTS.statementMs);
      const db: Db = {
        query: async (statement, name) => {
          over.throwIfAborted();
          return tx.query(statement, name);
        },
      };
      return find(db, query);
    });
  }
}
