import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";

import { aDirectory } from "../packages/server/test/a-directory.ts";
import { condaProgram, lacksCondaPrograms } from "../test/conda-program.ts";
import { runTool } from "./gates/run-tool.ts";

const ROOT = dirname(import.meta.dirname);
const NIGHTLY = readFileSync(join(ROOT, ".github/workflows/nightly.yml"), "utf8");

describe("actionlint", { skip: lacksCondaPrograms("actionlint") }, () => {
  it("accepts the GitHub workflows", async () => {
    const files = globSync(".github/workflows/*.yml", { cwd: ROOT });

    assert.deepEqual(await runTool(ROOT, [condaProgram("actionlint"), ...files]), {
      isOk: true,
      output: "",
    });
  });

  it("finds a misspelt variable", async (t) => {
    const file = join(aDirectory(t), "nightly.yml");
    writeFileSync(file, NIGHTLY.replace("matrix.shard", "matrix.shart"));

    const { output } = await runTool(ROOT, [condaProgram("actionlint"), file]);

    assert.match(output, /"shart" is not defined/);
  });
});

it("runs every shard at night", () => {
  const length = Number(/--all --shard .*\/(\d+)$/m.exec(NIGHTLY)?.[1]);

  assert.ok(
    NIGHTLY.includes(`shard: [${Array.from({ length }, (_, index) => index + 1).join(", ")}]`),
  );
});
