/** What has started, and how it stops. */
export class Shutdown {
  readonly #stops: (readonly [part: string, stop: () => Promise<void>])[] = [];

  add(part: string, stop: () => Promise<void>): void {
    this.#stops.push([part, stop]);
  }

  /** Stops everything in reverse order. @throws the first failure */
  async run(onStep?: (step: string) => void): Promise<void> {
    const failures: unknown[] = [];
    for (const [part, stopPart] of this.#stops.splice(0).reverse()) {
      onStep?.(`stopping ${part}`);
      // One that fails must not leave those behind it running, PostgreSQL least of all.
      await stopPart().catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
  }
}
