import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { SearchPage } from "@baton/sdk";
import type { Command } from "commander";

import { runInProcess } from "../../test/cli-in-process.ts";
import { fullId } from "./input/short-ids.ts";
import { COMMAND_NAMES, createProgram } from "./program.ts";

describe("the baton command", () => {
  it("names all its commands on one screen, and describes them on request", async () => {
    const { stdout } = await runInProcess(["--help"], {});

    assert.match(stdout, /^(.{0,80}\n){1,22}$/);
    assert.deepEqual(
      COMMAND_NAMES.filter((name) => !stdout.split(/[\s,]+/).includes(name)),
      [],
    );
    assert.match((await runInProcess(["help"], {})).stdout, /Lists jobs.*Exit codes/s);
    assert.match((await runInProcess(["jobs", "cancel", "--help"], {})).stdout, /--reason/);
  });

  it("shows one word for pauses, and one for quarantine, in its help", async () => {
    for (const words of ["--help", "help", "pauses --help", "outbox list --help"]) {
      const { stdout } = await runInProcess(words.split(" "), {});

      assert.match(stdout, /pauses|quarantined/);
      assert.doesNotMatch(stdout, /holds|aside/);
    }
  });

  it("names every argument that is an id so that it takes short ones", async () => {
    const namesIn = ({ registeredArguments, commands }: Command): string[] => [
      ...registeredArguments
        .filter(({ description }) => /id of \w+ (job|run)/.test(description))
        .map((one) => one.name()),
      ...commands.flatMap(namesIn),
    ];

    assert.deepEqual(
      new Set(namesIn(await createProgram([]))),
      new Set(["job", "run", "job|run", "id|queue"]),
    );
  });

  it("refuses a short id while older jobs are not searched", async () => {
    const page = { items: [{ id: "…0100aaaa" }], nextCursor: "more" } as unknown as SearchPage;

    await assert.rejects(fullId({ search: async () => page }, "job", "0100aaaa", 0), {
      code: "deadline_exceeded",
    });
  });
});
