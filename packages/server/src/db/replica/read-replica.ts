/** The standbys of BATON_READ_DATABASE_URL. One answers only if it has all that was committed before the call; otherwise the primary does. */
import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import type { Finding } from "../../base/finding.ts";
import { hostsOf } from "../connection-string.ts";
import type { Database, Db } from "../db.ts";
import { withinMs } from "../retry.ts";
import { PROMPT_MS_MAX, type Work } from "./current-snapshot.ts";
import { factsOf } from "./facts.ts";
import { Marks, type Mark } from "./marks.ts";
import { Standby, type AskPrimary, type StandbyOptions } from "./standby.ts";
import { Fault } from "./states.ts";

const SETTING = "BATON_READ_DATABASE_URL";

export class ReadReplica {
  readonly standbys: readonly Standby[];
  /** Reads that a standby may answer, by who did. */
  readonly counts = { standby: 0, primary: 0 };
  readonly #primary: AskPrimary;
  #turn = 0;

  /**
   * A standby that is down or behind does not stop it.
   *
   * @param primary not the pool for reads: while that has all of the load, no probe would get through to end it
   * @throws AppError invalid_config
   */
  static async open(url: string, primary: Db, options: StandbyOptions): Promise<ReadReplica> {
    const facts = await factsOf(primary);
    const marks = new Marks(primary);
    const mark = (): Promise<Mark> =>
      withinMs(marks.next(), PROMPT_MS_MAX).catch((error: unknown) => {
        throw new Fault("unverified", reasonOf(error));
      });
    const replica = new ReadReplica(url, { mark, facts }, options);
    await replica.examine();
    const foreign = replica.standbys.find(({ state }) => state === "foreign")?.findings[0];
    if (foreign === undefined) return replica;
    replica.close();
    const message = `Cannot use ${SETTING}. ${foreign.message} ${foreign.remedy}`;
    throw new AppError("invalid_config", message);
  }

  private constructor(url: string, primary: AskPrimary, options: StandbyOptions) {
    this.#primary = primary;
    try {
      this.standbys = hostsOf(url).map((host) => new Standby(host, primary, options));
    } catch (cause) {
      const reason = reasonOf(cause).replace(/^DATABASE_URL/, "It");
      throw new AppError("invalid_config", `Cannot use ${SETTING}. ${reason}`, {}, { cause });
    }
  }

  /** Takes the place of `reads` for one call. The work of a transaction may run twice. */
  forCall(reads: Database): Database {
    // Chosen by the first statement, so that an answer from a cache costs nothing.
    let route: { standby: Standby; mark: Promise<Mark> } | "primary" | undefined;
    const read = async <Result>(work: Work<Result>, onPrimary: () => Promise<Result>) => {
      if (route === undefined) {
        const standby = this.#choose();
        route = standby === undefined ? "primary" : { standby, mark: this.#primary.mark() };
      }
      const answer = route === "primary" ? undefined : await route.standby.read(route.mark, work);
      this.counts[answer === undefined ? "primary" : "standby"] += 1;
      if (answer !== undefined) return answer.result;
      // For the rest of the call, which must neither wait again nor go back in time.
      route = "primary";
      return onPrimary();
    };
    return {
      ...reads,
      query: (statement, name) =>
        read(
          (tx) => tx.query(statement),
          () => reads.query(statement, name),
        ),
      transaction: (work) => read(work, () => reads.transaction(work)),
    };
  }

  /** Probes all hosts now. */
  async examine(): Promise<readonly Finding[]> {
    await Promise.all(this.standbys.map((standby) => standby.probe()));
    // A URL that names all hosts has the primary among them on purpose.
    const others = this.standbys.filter(({ state }) => state !== "primary");
    return (others.length > 0 ? others : this.standbys).flatMap(({ findings }) => findings);
  }

  close(): void {
    for (const standby of this.standbys) standby.close();
  }

  #choose(): Standby | undefined {
    for (const standby of this.standbys) standby.probeIfDue();
    const usable = this.standbys.filter(({ state }) => state === "in_use");
    this.#turn += 1;
    return usable[this.#turn % usable.length];
  }
}
