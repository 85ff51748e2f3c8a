/**
 * Decides which hellos are registered next, so that a herd of workers always makes progress.
 *
 * When a server stops, hundreds of workers arrive at the others at once. If they all shared the pool statement by statement, none would
 * finish before its timeout, and all would begin again. So workers with the same code form a cohort, which shares its statements, and
 * only a few cohorts run at a time.
 */

/**
 * How many cohorts run at a time, counted separately for workers with running jobs and for the others. Together they leave half of the
 * default pool to jobs.
 */
const RUNNING_MAX = 3;
/** Keeps the statements of a cohort short. */
const COHORT_SIZE_MAX = 500;

export interface QueuedHello {
  /** Equal for hellos that can be registered together. */
  readonly cohort: string;
  /** The worker's id. A cohort has at most one hello of each worker, because one statement cannot write the same row twice. */
  readonly instance: string;
  /** The worker has running jobs. It never waits behind new workers, whose deployment may take seconds, because its lease could expire. */
  readonly isHolding: boolean;
}

interface Waiting<Hello, Result> extends Omit<PromiseWithResolvers<Result>, "promise"> {
  readonly hello: Hello;
}

export class HelloQueue<Hello extends QueuedHello, Result> {
  readonly #register: (cohort: readonly [Hello, ...Hello[]]) => Promise<(hello: Hello) => Result>;
  /** The hellos that wait to be registered, by cohort, in the order in which the cohorts began to wait. */
  readonly #waiting = new Map<string, Waiting<Hello, Result>[]>();
  /** The first hello of each running cohort. */
  readonly #running = new Map<string, Hello>();

  /** @param register if it throws, all hellos of the cohort fail. Otherwise it returns a function that gives the result of one hello, or throws */
  constructor(
    register: (cohort: readonly [Hello, ...Hello[]]) => Promise<(hello: Hello) => Result>,
  ) {
    this.#register = register;
  }

  add(hello: Hello): Promise<Result> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting.get(hello.cohort) ?? [];
      waiting.push({ hello, resolve, reject });
      this.#waiting.set(hello.cohort, waiting);
      this.#startCohorts();
    });
  }

  /**
   * Starts waiting cohorts, the newest first. In a long queue the oldest workers are about to give up, and the work for them would be
   * wasted.
   */
  #startCohorts(): void {
    for (const [cohort, waiting] of [...this.#waiting].reverse()) {
      const [first, ...others] = waiting;
      // While a cohort runs, further hellos with its key collect for the next one. Otherwise each would start a registration of its own.
      if (first === undefined || this.#running.has(cohort) || !this.#hasRoom(first.hello)) continue;
      // A worker that has given up and connected again can wait here twice. Its second hello goes into a later cohort, because the shared
      // statement could fail on the repeated row, and all workers of the cohort would be refused.
      const instances = new Set([first.hello.instance]);
      const { now = [], later = [] } = Object.groupBy(others, ({ hello: { instance } }) => {
        if (instances.has(instance) || instances.size >= COHORT_SIZE_MAX) return "later";
        instances.add(instance);
        return "now";
      });
      if (later.length > 0) this.#waiting.set(cohort, later);
      else this.#waiting.delete(cohort);
      this.#running.set(cohort, first.hello);
      void this.#run(first, now);
    }
  }

  #hasRoom({ isHolding: hasRunningJobs }: Hello): boolean {
    const alike = [...this.#running.values()].filter((hello) => hello.isHolding === hasRunningJobs);
    return alike.length < RUNNING_MAX;
  }

  async #run(
    first: Waiting<Hello, Result>,
    others: readonly Waiting<Hello, Result>[],
  ): Promise<void> {
    const registered = this.#register([first.hello, ...others.map(({ hello }) => hello)]);
    for (const { hello, resolve, reject } of [first, ...others])
      registered.then((resultOf) => resultOf(hello)).then(resolve, reject);
    await registered.catch(() => undefined);
    this.#running.delete(first.hello.cohort);
    this.#startCohorts();
  }
}
