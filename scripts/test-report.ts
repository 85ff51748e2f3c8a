/** The short report of a test run: failures as they happen, then skipped tests, the slowest files and the totals. */
import { relative } from "node:path";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

import { isSlow } from "./test-files.ts";

/** Files of the slow tier are always shown. */
const SLOWEST_FILES_SHOWN = 10;
/** Of the output of one process, which is shown only when the process fails. */
const OUTPUT_CHARACTERS_MAX = 8_000;

type Result = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

export class TestReport {
  readonly #root: string;
  readonly #startedAtMs = performance.now();
  readonly #msOfFiles = new Map<string, number>();
  readonly #outputs = new Map<string, string>();
  readonly #failures: string[] = [];
  readonly #skips: string[] = [];
  #passedCount = 0;

  constructor(root: string) {
    this.#root = root;
  }

  add(event: TestEvent): void {
    if (event.type === "test:pass" || event.type === "test:fail") {
      this.#addResult(event);
    } else if (event.type === "test:stdout" || event.type === "test:stderr") {
      this.#addOutput(event.data.file, event.data.message);
    } else if (event.type === "test:diagnostic") {
      this.#addOutput(event.data.file, `${event.data.message}\n`);
      // Activity after the end of a test is reported only here.
      if (event.data.message.startsWith("Error:")) console.log(event.data.message);
    } else if (event.type === "test:summary" && event.data.file === undefined) {
      if (!event.data.success && this.#failures.length === 0) this.#failures.push("the run failed");
    }
  }

  /**
   * Prints the end of the report.
   *
   * @param expectedFiles each must have had a test
   * @returns whether the run has passed
   */
  finish(expectedFiles: readonly string[], seed: number): boolean {
    const empty = expectedFiles.filter((file) => !this.#msOfFiles.has(file));
    const failures = [...this.#failures, ...empty.map((file) => `${file}: no test ran`)];
    if (this.#passedCount + this.#skips.length + failures.length === 0)
      failures.push("no test ran");
    const slowest = [...this.#msOfFiles]
      .sort(([, left], [, right]) => right - left)
      .filter(([file], place) => place < SLOWEST_FILES_SHOWN || isSlow(file))
      .map(([file, ms]) => `${secondsText(ms).padStart(7)}  ${file}`);
    printList("Skipped", this.#skips);
    printList("Slowest files", slowest);
    printList("Failed", failures);
    console.log(`\n${secondsText(performance.now() - this.#startedAtMs)}, BATON_TEST_SEED=${seed}`);
    console.log(
      `${this.#passedCount} passed, ${failures.length} failed, ${this.#skips.length} skipped`,
    );
    return failures.length === 0;
  }

  #addResult({ type, data }: Result): void {
    const file = relative(this.#root, data.file ?? "");
    // A process that has no tests, or crashes, is reported as one test with the name of its file.
    const isProcess = !("entryFile" in data);
    if (!isProcess) {
      const ms = data.nesting === 0 ? data.details.duration_ms : 0;
      this.#msOfFiles.set(file, (this.#msOfFiles.get(file) ?? 0) + ms);
    }
    if (type === "test:fail") {
      const { error } = data.details;
      const kind: unknown = Reflect.get(error, "failureType");
      if (kind === "subtestsFailed") return;
      const title = `${file}:${data.line ?? 1}: ${data.name}`;
      this.#failures.push(title);
      if (kind === "cancelledByParent") return;
      const cause = inspect(error.cause ?? error, { depth: 4 });
      console.log(`\n✖ ${title}\n${this.#outputs.get(file) ?? ""}${cause}`);
      this.#outputs.delete(file);
    } else if (data.skip !== undefined) {
      this.#skips.push(`${file}: ${data.name}${data.skip === true ? "" : ` (${data.skip})`}`);
    } else if (!isProcess && data.details.type !== "suite") {
      this.#passedCount += 1;
    }
  }

  #addOutput(path: string | undefined, text: string): void {
    const file = relative(this.#root, path ?? "");
    this.#outputs.set(
      file,
      `${this.#outputs.get(file) ?? ""}${text}`.slice(-OUTPUT_CHARACTERS_MAX),
    );
  }
}

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n  ${lines.join("\n  ")}`);
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
