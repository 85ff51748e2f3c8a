/** The short report of a test run: failures as they happen, then skipped tests, costs and the totals. */
import { relative } from "node:path";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

import type { Costs } from "../packages/server/test/cost.ts";
import { forbiddenSkips } from "./skips.ts";
import { costSections, progressLine, seconds, writeCostTable } from "./test-costs.ts";
import { isSlow } from "./test-files.ts";

const TEST_PROCESS = "scripts/test-process.ts";
/** Of the output of one process, which is shown only when the process fails. */
const OUTPUT_CHARACTERS_MAX = 8_000;
/** Of each cause in the final list, which is often all that a viewer of logs shows. */
const EXCERPT_CHARACTERS_MAX = 400;

type Result = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

export class TestReport {
  readonly #root: string;
  readonly #startedAtMs = performance.now();
  readonly #costs = new Map<string, Costs>();
  readonly #filesWithTests = new Set<string>();
  readonly #outputs = new Map<string, string>();
  readonly #failures: string[] = [];
  readonly #skips: string[] = [];
  #passedCount = 0;

  constructor(root: string) {
    this.#root = root;
  }

  addCosts(file: string, costs: Costs): void {
    this.#costs.set(file, costs);
    if (isSlow(file)) console.log(progressLine(file, costs));
  }

  /** @param running the file that the event's process runs */
  add(event: TestEvent, running: string): void {
    if (event.type === "test:pass" || event.type === "test:fail") {
      this.#addResult(event, running);
    } else if (event.type === "test:stdout" || event.type === "test:stderr") {
      this.#addOutput(running, event.data.message);
    } else if (event.type === "test:diagnostic") {
      if (event.data.file !== undefined)
        this.#addOutput(this.#fileOf(event.data, running), `${event.data.message}\n`);
      // Activity after the end of a test is reported only here.
      if (event.data.message.startsWith("Error:"))
        console.log(`\n✖ ${running}\n${event.data.message}`);
    } else if (event.type === "test:summary" && event.data.file === undefined) {
      if (!event.data.success && this.#failures.length === 0) this.#failures.push("the run failed");
    }
  }

  /**
   * Prints the end of the report.
   *
   * @param files each must have run to its end
   * @param isFiltered otherwise each must also have had a test
   * @returns whether the run has passed
   */
  finish(files: readonly string[], isFiltered: boolean, seed: number): boolean {
    const incomplete = files.flatMap((file) => {
      if (!this.#costs.has(file)) return [`${file}: did not run to its end`];
      return isFiltered || this.#filesWithTests.has(file) ? [] : [`${file}: no test ran`];
    });
    const failures = [...this.#failures, ...incomplete, ...forbiddenSkips(this.#skips)];
    if (this.#passedCount + this.#skips.length + failures.length === 0)
      failures.push("no test ran");
    printList("Skipped", this.#skips);
    for (const [title, lines] of costSections(this.#costs)) printList(title, lines);
    writeCostTable(this.#root, this.#costs);
    printList("Failed", failures);
    console.log(`\n${seconds(performance.now() - this.#startedAtMs)} s, BATON_TEST_SEED=${seed}`);
    console.log(
      `${this.#passedCount} passed, ${failures.length} failed, ${this.#skips.length} skipped`,
    );
    return failures.length === 0;
  }

  #fileOf({ file }: { readonly file?: string | undefined }, running: string): string {
    const own = relative(this.#root, file ?? "");
    return own === TEST_PROCESS ? running : own;
  }

  #addResult({ type, data }: Result, running: string): void {
    // A process that crashes is reported as one test.
    const isOfPool = relative(this.#root, data.file ?? "") === TEST_PROCESS;
    const file = this.#fileOf(data, running);
    if (!isOfPool) this.#filesWithTests.add(file);
    if (type === "test:fail") {
      const { error } = data.details;
      const kind: unknown = Reflect.get(error, "failureType");
      if (kind === "subtestsFailed") return;
      const title = isOfPool
        ? `${file}: failed outside its tests`
        : `${file}:${data.line ?? 1}: ${data.name}`;
      if (kind === "cancelledByParent") return void this.#failures.push(title);
      const cause = inspect(error.cause ?? error, { depth: 4 });
      const excerpt = cause.replaceAll(/\s+/g, " ").slice(0, EXCERPT_CHARACTERS_MAX);
      this.#failures.push(`${title}\n    ${excerpt}`);
      console.log(`\n✖ ${title}\n${this.#outputs.get(file) ?? ""}${cause}`);
      this.#outputs.delete(file);
    } else if (data.skip !== undefined && !isOfPool) {
      this.#skips.push(`${file}: ${data.name}${data.skip === true ? "" : ` (${data.skip})`}`);
    } else if (!isOfPool && data.details.type !== "suite") {
      this.#passedCount += 1;
    }
  }

  #addOutput(file: string, text: string): void {
    this.#outputs.set(
      file,
      `${this.#outputs.get(file) ?? ""}${text}`.slice(-OUTPUT_CHARACTERS_MAX),
    );
  }
}

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n  ${lines.join("\n  ")}`);
}
