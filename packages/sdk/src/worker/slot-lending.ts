/** How many slots a worker lends to other durable functions while their own functions wait for a checkpoint. */

/** A function that finds no slot for this time goes back to its queue, so that another worker has it within 100 ms. */
export const SLOT_WAIT_MS_MAX = 60;
/** A turn is the wait for a slot, and the code that runs in it until the next checkpoint. */
const SHORT_TURN_MS = 30;
const LENT_MAX = 250;
/** Short turns before anything is lent. */
const TURNS_MIN = 50;
/** Functions commit in waves, so the highest count of this period applies. */
const PEAK_MS = 100;

export class SlotLending {
  #credit = -TURNS_MIN;
  #committingCount = 0;
  #peak = { count: 0, atMs: 0 };

  get committingCount(): number {
    return this.#committingCount;
  }

  /** A function has ended its turn, and waits for a checkpoint. */
  begin(turnMs: number, nowMs: number): void {
    const count = (this.#committingCount += 1);
    if (count >= this.#peak.count || nowMs - this.#peak.atMs > PEAK_MS)
      this.#peak = { count, atMs: nowMs };
    if (turnMs < SHORT_TURN_MS)
      this.#credit = Math.min(this.#credit + 1, this.#peak.count, LENT_MAX);
    else if (turnMs < SLOT_WAIT_MS_MAX) this.#credit = Math.max(this.#credit - 1, -TURNS_MIN);
    else this.stop();
  }

  end(): void {
    this.#committingCount -= 1;
  }

  stop(): void {
    this.#credit = -TURNS_MIN;
  }

  lentSlots(): number {
    return Math.max(0, this.#credit);
  }
}
