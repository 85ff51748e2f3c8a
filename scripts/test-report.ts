/** The short report of a test run: failures as they happen, a line for each process, then skipped tests and the totals. */
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

import { forbiddenSkips } from "./skips.ts";
import type { Group } from "./test-groups.ts";

/** Of the output of one file, which is shown only when it fails. */
const OUTPUT_CHARACTERS_MAX = 8_000;
/** Of each cause in the final list, which is often all that a viewer of logs shows. */
const EXCERPT_CHARACTERS_MAX = 400;
const SLOWEST_FILES_SHOWN = 5;
/** The variables that change what a test does. */
const VARIABLES = ["SEED", "SIZE", "CASES", "POSTGRES"].map((name) => `BATON_TEST_${name}`);

type Result = Extract<TestEvent, { type: "test:pass" | "test:fail" }>;

/** What one process has reported. */
export class GroupReport {
  readonly failures: string[] = [];
  readonly skips: string[] = [];
  /** Of the files that have run to their end. */
  readonly durationsMs = new Map<string, number>();
  passedCount = 0;
  /** Set once the process has run to its end. */
  endedGroup: Group | undefined;

  readonly #group: Group;
  readonly #startedAtMs = performance.now();
  readonly #filesWithTests = new Set<string>();
  #file: string;
  #lastStarted: string | undefined;
  #output = "";
  #hasSummary = false;

  constructor(group: Group) {
    this.#group = group;
    this.#file = group.name;
  }

  add(event: TestEvent): void {
    if (event.type === "test:pass" || event.type === "test:fail") {
      this.#addResult(event);
    } else if (event.type === "test:dequeue" && event.data.nesting > 0) {
      this.#lastStarted = event.data.name;
    } else if (event.type === "test:start" && this.#group.files.includes(event.data.name)) {
      this.#file = event.data.name;
    } else if (event.type === "test:stdout" || event.type === "test:stderr") {
      this.#addOutput(event.data.message);
    } else if (event.type === "test:diagnostic") {
      const { message, nesting } = event.data;
      // An error that comes after the end of its test is reported only here.
      if (nesting === 0 && message.startsWith("Error:"))
        this.#fail(this.#group.name, "an uncaught error", message);
      else if (nesting > 0) this.#addOutput(`${message}\n`);
    } else if (event.type === "test:summary") {
      if (event.data.file !== undefined) this.#hasSummary = true;
      if (!event.data.success && this.failures.length === 0)
        this.#fail(this.#group.name, "failed outside its tests", "");
    }
  }

  /** Call it when the process has ended. @param isFiltered otherwise each file must have had a test */
  end(isFiltered: boolean): void {
    this.endedGroup = this.#group;
    const { name, files } = this.#group;
    if (!this.#hasSummary) {
      const file = files.find((one) => !this.durationsMs.has(one)) ?? name;
      const last = `The last test that was seen to start: ${this.#lastStarted ?? "none"}`;
      this.#fail(file, "did not run to its end", last);
    } else if (!isFiltered && this.failures.length === 0) {
      for (const file of files)
        if (!this.#filesWithTests.has(file)) this.#fail(file, "no test ran", "");
    }
    const mark = this.failures.length === 0 ? "✔" : "✖";
    console.log(`${mark} ${name} (${seconds(performance.now() - this.#startedAtMs)} s)`);
  }

  #addResult({ type, data }: Result): void {
    const isTest = data.nesting > 0;
    const isFile = !isTest && this.#group.files.includes(data.name);
    if (isTest) this.#filesWithTests.add(this.#file);
    if (isFile) this.durationsMs.set(data.name, data.details.duration_ms);
    if (type === "test:fail") {
      const { error } = data.details;
      const kind: unknown = Reflect.get(error, "failureType");
      // The test or suite that is the cause has a result of its own.
      if (kind === "subtestsFailed") return;
      this.#fail(
        isTest || isFile ? this.#file : this.#group.name,
        isTest ? data.name : "failed outside its tests",
        kind === "cancelledByParent" ? error.message : inspect(error.cause ?? error, { depth: 4 }),
      );
    } else if (isTest && data.skip !== undefined) {
      this.skips.push(`${this.#file}: ${data.name}${data.skip === true ? "" : ` (${data.skip})`}`);
    } else if (isTest && data.details.type !== "suite") {
      this.passedCount += 1;
    }
  }

  /** @param place a file, or the name of the group */
  #fail(place: string, title: string, cause: string): void {
    const { name } = this.#group;
    const variables = VARIABLES.filter((one) => process.env[one]).map(
      (one) => `${one}=${process.env[one]}`,
    );
    const command = `${variables.join(" ")} npm test --`;
    const lines = [
      `${place}: ${title}`,
      cause.replaceAll(/\s+/g, " ").slice(0, EXCERPT_CHARACTERS_MAX),
      `Repeat: ${command} ${place}`,
      place === name ? "" : `With the other files of its process: ${command} ${name}`,
    ];
    this.failures.push(lines.filter((line) => line !== "").join("\n    "));
    console.log(`\n✖ ${place}: ${title}\n${this.#output}${cause}`);
    this.#output = "";
  }

  #addOutput(text: string): void {
    this.#output = `${this.#output}${text}`.slice(-OUTPUT_CHARACTERS_MAX);
  }
}

/** Prints the end of the report. @returns whether the run has passed */
export function printTotals(reports: readonly GroupReport[], durationMs: number): boolean {
  const skips = reports.flatMap((report) => report.skips);
  const failures = [...reports.flatMap((report) => report.failures), ...forbiddenSkips(skips)];
  const passedCount = reports.reduce((sum, report) => sum + report.passedCount, 0);
  if (passedCount + skips.length + failures.length === 0) failures.push("no test ran");
  const slowest = reports
    .flatMap((report) => [...report.durationsMs])
    .sort(([, left], [, right]) => right - left)
    .slice(0, SLOWEST_FILES_SHOWN)
    .map(([file, ms]) => `${seconds(ms).padStart(6)} s  ${file}`);
  printList("Slowest files", slowest);
  printList("Skipped", skips);
  printList("Failed", failures);
  console.log(`\n${seconds(durationMs)} s, BATON_TEST_SEED=${process.env["BATON_TEST_SEED"]}`);
  console.log(`${passedCount} passed, ${failures.length} failed, ${skips.length} skipped`);
  return failures.length === 0;
}

/** Prints the end of the report of a run that was stopped early. @returns whether no test had failed until then */
export function printUnfinished(
  groups: readonly Group[],
  reports: readonly GroupReport[],
): boolean {
  const failures = reports.flatMap((report) => report.failures);
  const ended = new Set(reports.flatMap((report) => report.endedGroup ?? []));
  printList("Failed", failures);
  printList(
    "Unfinished",
    groups.filter((group) => !ended.has(group)).map(({ name }) => name),
  );
  console.error("\nThe tests were interrupted.");
  return failures.length === 0;
}

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`\n${title}:\n  ${lines.join("\n  ")}`);
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(1);
}
