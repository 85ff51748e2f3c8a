/** Random choices that a seed repeats. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";

/** Alternatives with their weights. One with the weight 0 is never chosen. */
export type Weighted<Value> = readonly (readonly [weight: number, make: () => Value])[];

export class Dice {
  readonly #seed: string;
  #throws = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  chance(probability: number): boolean {
    return this.#next() < probability;
  }

  /** Both bounds are included. */
  between(min: number, max: number): number {
    return min + Math.floor(this.#next() * (max - min + 1));
  }

  pick<Value>(values: readonly Value[]): Value {
    const value = values[this.between(0, values.length - 1)];
    assert(value !== undefined);
    return value;
  }

  weighted<Value>(alternatives: Weighted<Value>): Value {
    let rest = this.#next() * alternatives.reduce((sum, [weight]) => sum + weight, 0);
    const chosen = alternatives.find(([weight]) => (rest -= weight) < 0);
    assert(chosen !== undefined);
    return chosen[1]();
  }

  /** `fields` or nothing, to be spread into an object. */
  maybe<Value extends object>(probability: number, fields: Value): Value | undefined {
    return this.chance(probability) ? fields : undefined;
  }

  #next(): number {
    return hash("md5", `${this.#seed} ${this.#throws++}`, "buffer").readUInt32BE() / 2 ** 32;
  }
}
