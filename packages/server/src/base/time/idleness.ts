/**
 * Lets polling loops rest while the cluster has no work. One statement then polls for all of them.
 *
 * The cluster is idle when two looks in a row find nothing pending and the same version. Each loop makes one more pass, and rests
 * until a look or a local write says otherwise. As a safety net it still runs every two minutes or so, and a slow one less often.
 */
import { SLOW_POLL_MS } from "../limits.ts";

/** A look must count what is due within this time as pending, so that the loops wake before it. */
export const LOOK_AHEAD_MS = 3 * SLOW_POLL_MS;
/** Idleness ends by itself when the next look is late. */
const TRUSTED_MS = 1.5 * SLOW_POLL_MS;
const REST_MS = 120_000;
/**
 * A pass that sweeps many stored rows is slow. Its loop then rests this many times as long as the pass took, if that exceeds `REST_MS`.
 * With a fixed rest, an idle server's work would grow with what is stored.
 */
const REST_TIMES = 2_000;
/** A pass can also be slow because the database has stalled. Without this bound, its loop would then have no safety net for hours. */
const REST_MS_MAX = 30 * 60_000;

export interface Activity {
  readonly isPending: boolean;
  /** Changes with everything that resting loops read or cache. */
  readonly version: string;
}

export class Idleness {
  readonly #now: () => number;
  #isWoken = false;
  #version: string | undefined;
  /** Its identity tells one period of idleness from the next. */
  #period: { untilMs: number } | undefined;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** This server has written something, or heard of a write. */
  readonly wake = (): void => {
    this.#isWoken = true;
    this.#period = undefined;
  };

  /** Call it every SLOW_POLL_MS. A busy server reads nothing. @returns whether this look has ended idleness */
  async lookOnce(read: () => Promise<Activity>): Promise<boolean> {
    const [wasWoken, before, period] = [this.#isWoken, this.#version, this.#period];
    this.#isWoken = false;
    this.#version = undefined;
    if (wasWoken) return false;
    const untilMs = this.#now() + TRUSTED_MS;
    const { isPending, version } = await read();
    if (!isPending) this.#version = version;
    const isIdle = !isPending && version === before && !this.#isWoken;
    this.#period = isIdle ? Object.assign(period ?? {}, { untilMs }) : undefined;
    return period !== undefined && !isIdle;
  }

  /**
   * Makes a pass rest. Its work must show in {@link Activity}. One that has failed does not rest.
   *
   * @param isDone whether a result says that no work is left
   * @returns a pass that repeats its last result while it rests
   */
  resting<Result>(
    pass: () => Promise<Result>,
    isDone: (result: Result) => boolean = () => true,
  ): () => Promise<Result> {
    let last: { period: object; untilMs: number; result: Result } | undefined;
    return async () => {
      const period = this.#period;
      if (period && last?.period === period && this.#now() < Math.min(period.untilMs, last.untilMs))
        return last.result;
      last = undefined;
      const startMs = this.#now();
      const result = await pass();
      const restMs = Math.min(Math.max(REST_MS, (this.#now() - startMs) * REST_TIMES), REST_MS_MAX);
      // With jitter, so that the loops do not all run at once.
      const untilMs = this.#now() + restMs * (0.5 + Math.random());
      if (period && isDone(result)) last = { period, untilMs, result };
      return result;
    };
  }

  /** The same for a pass that returns the time until more is due. */
  restingDue(pass: () => Promise<number>): () => Promise<number> {
    return this.resting(pass, (dueInMs) => dueInMs >= SLOW_POLL_MS);
  }
}
