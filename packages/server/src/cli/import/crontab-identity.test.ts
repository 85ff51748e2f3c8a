import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { identify, type Present } from "./crontab-identity.ts";
import { readCrontab } from "./crontab.ts";

/** The schedules after an import that prunes. */
function imported(
  before: readonly Present[],
  file: string,
  lines: readonly string[],
  prefix = "",
): readonly Present[] {
  const read = readCrontab(lines.join("\n"), { isSystem: false, prefix }).lines;
  const { entries, left } = identify(
    read.map(({ entry }) => entry),
    before,
    { source: "crontab", fileTag: `crontab:${file}`, prefix, timeZone: "UTC" },
  );
  const made = entries.map(({ entry: { name, description, rule, job } }) => ({
    name,
    description,
    rule: { cron: [String(rule.cron)], timeZone: rule.timeZone },
    job: { task: job.task, input: job.input, tags: job.tags },
    source: { name: "crontab", version: "" },
  }));
  const kept = before.filter(
    (one) => !left.includes(one) && !made.some(({ name }) => name === one.name),
  );
  return [...kept, ...made];
}

const lineOf = ({ rule, description }: Present) => `${String(rule.cron)} ${description}`;

describe("crontabs that are imported", () => {
  it("from standard input leave the schedules of another prefix alone", () => {
    const ofOther = imported([], "stdin", ["0 3 * * * backup"], "web2-");
    const ofBoth = imported(ofOther, "stdin", ["0 4 * * * clean"], "web");

    const pruned = imported(ofBoth, "stdin", ["0 5 * * * report"], "web");

    assert.deepEqual(
      pruned.map(({ name }) => name),
      ["web2-backup", "webreport"],
    );
  });

  it("have one schedule for each line, which keeps its name while the line is there", async () => {
    // All commands want the same name, and both files have the same commands.
    const someLines = (minute: number) =>
      fc.array(
        fc
          .tuple(fc.nat(2), fc.constantFrom("a", "b", "c"))
          .map(([hour, folder]) => `${minute} ${hour} * * * cd /${folder} && echo sync`),
        { maxLength: 5 },
      );
    const anImport = fc
      .nat(1)
      .chain((file) => fc.tuple(fc.constant(String(file)), someLines(file)));
    await fc.assert(
      fc.property(fc.array(anImport, { maxLength: 8 }), (imports) => {
        const files = new Map<string, readonly string[]>();
        let schedules: readonly Present[] = [];
        for (const [file, lines] of imports) {
          const before = schedules;
          files.set(file, lines);

          schedules = imported(before, file, lines);

          assert.deepEqual(schedules.map(lineOf).sort(), [...files.values()].flat().sort());
          assert.equal(new Set(schedules.map(({ name }) => name)).size, schedules.length);
          const stays = before.map(lineOf).filter((line) => schedules.map(lineOf).includes(line));
          const isKept = (line: string) =>
            before.some(
              (old) =>
                lineOf(old) === line &&
                schedules.some((one) => one.name === old.name && lineOf(one) === line),
            );
          assert.deepEqual(
            stays.filter((line) => !isKept(line)),
            [],
          );
        }
      }),
      { numRuns: 300 },
    );
  });

  it("keep the schedule of a line that moves to another file, or gets another time", () => {
    const first = imported([], "a", ["0 1 * * * job.sh", "0 2 * * * job.sh"]);

    const moved = imported(first, "b", ["0 2 * * * job.sh"]);
    const edited = imported(first, "a", ["0 5 * * * job.sh", "0 2 * * * job.sh"]);

    const named = (all: readonly Present[]) => all.map((one) => `${one.name}: ${lineOf(one)}`);
    assert.deepEqual(named(moved), ["job.sh: 0 1 * * * job.sh", "job.sh-2: 0 2 * * * job.sh"]);
    assert.deepEqual(named(edited), ["job.sh: 0 5 * * * job.sh", "job.sh-2: 0 2 * * * job.sh"]);
  });

  it("keep apart equal lines with other variables or another zone", () => {
    const first = imported([], "a", ["DB=shop", "0 1 * * * backup"]);

    assert.equal(imported(first, "b", ["DB=blog", "0 1 * * * backup"]).length, 2);
    const zoned = imported([], "a", ["CRON_TZ=Asia/Tokyo", "0 1 * * * backup"]);
    assert.equal(imported(zoned, "b", ["0 1 * * * backup"]).length, 2);
  });

  it("take over the schedules of an earlier release, which have no tags", () => {
    const old = imported([], "a", ["0 1 * * * job.sh"]).map((one) => ({
      ...one,
      job: { ...one.job, tags: undefined },
    }));

    assert.deepEqual(
      imported(old, "a", ["0 3 * * * job.sh"]).map(({ name }) => name),
      ["job.sh"],
    );
  });
});
