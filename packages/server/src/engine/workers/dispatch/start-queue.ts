/** The queue is cleaned when it has at least this many more members than after the last cleaning. */
const LEFT_MIN = 1_024;

/**
 * A FIFO queue of the attempts that wait for a slot inside a worker. An attempt can end before it starts, and is then skipped.
 *
 * This is only an optimisation. A `Set` would do, but finding its first member costs a step for each member that was removed from its start
 * since it last grew.
 */
export class StartQueue<Member> {
  readonly #stillWaits: (member: Member) => boolean;
  #members: Member[] = [];
  #head = 0;
  #cleanAt = LEFT_MIN;

  /** @param stillWaits false for members that ended before their start */
  constructor(stillWaits: (member: Member) => boolean) {
    this.#stillWaits = stillWaits;
  }

  push(member: Member): void {
    this.#members.push(member);
    // `first` drops only the ended members at the front. While the first member waits for long, those that end behind it would pile up in
    // memory. The threshold doubles, so that cleaning costs a constant time for each push.
    if (this.#members.length < this.#cleanAt) return;
    this.#clean();
    this.#cleanAt = 2 * this.#members.length + LEFT_MIN;
  }

  /** The first member that still waits. */
  first(): Member | undefined {
    while (this.#head < this.#members.length) {
      const member = this.#members[this.#head];
      if (member !== undefined && this.#stillWaits(member)) return member;
      this.#head += 1;
      this.#tidy();
    }
    if (this.#head > 0) {
      this.#members = [];
      this.#head = 0;
    }
    return undefined;
  }

  /** Removes and returns the first member that still waits. */
  shift(): Member | undefined {
    const member = this.first();
    if (member === undefined) return undefined;
    this.#head += 1;
    this.#tidy();
    return member;
  }

  /** Drops the members before the head once they are more than half of the array. A queue that never runs empty would keep them longer. */
  #tidy(): void {
    if (this.#head > LEFT_MIN && 2 * this.#head > this.#members.length) this.#clean();
  }

  #clean(): void {
    this.#members = this.#members.slice(this.#head).filter(this.#stillWaits);
    this.#head = 0;
  }
}
