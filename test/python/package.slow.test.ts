/** Installs the Python SDK as its users do, into empty environments. */
import assert from "node:assert/strict";
import { cpSync, globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, it } from "node:test";

import manifest from "../../package.json" with { type: "json" };
import { mustRun } from "../../scripts/gates/run-tool.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";

const ROOT = path.join(import.meta.dirname, "../..");
const USER_TEST = `
from importlib.resources import files

import batonq.outbox
from batonq import *

@task
def add(a: int, b: int) -> int:
    return a + b

def test_add(baton):
    baton.worker([add])
    assert add.enqueue(1, 2).result() == 3
    assert "site-packages" in batonq.__file__
    for name in ("py.typed", "django/migrations/__init__.py", "django/management/commands/baton_worker.py"):
        assert files("batonq").joinpath(name).is_file()
    for name in ("llms.txt", "jobs.md", "skills/baton/SKILL.md"):
        assert files("batonq").joinpath(f"docs/{name}").is_file()
`;

describe("pip install", { skip: lacksPython() }, () => {
  let directory: string;
  let python: string;
  const run = (...command: [string, ...string[]]) => mustRun(ROOT, command, { directory });

  /** Pinned, so that a release of another project cannot fail the test. @returns the folder of its programs */
  async function install(name: string, ...wanted: string[]): Promise<string> {
    const pins = `--constraint=${path.join(ROOT, "python/requirements-dev.txt")}`;
    await run(python, "-m", "venv", "--without-pip", name);
    await run(python, "-m", "pip", "--python", name, "install", "--no-compile", pins, ...wanted);
    return path.join(directory, name, "bin");
  }

  before(() => {
    python = pythonEnvironment();
    directory = mkdtempSync(path.join(tmpdir(), "baton-pip-"));
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  it("of a wheel gives a worker, a client and the fixture of pytest", async () => {
    await run(python, "-m", "pip", "wheel", "--no-deps", ROOT);
    const bin = await install("from-wheel", ...globSync(`${directory}/*.whl`), "pytest");
    writeFileSync(path.join(directory, "test_user.py"), USER_TEST);
    const baton = `BATON_TEST_COMMAND=node --conditions=source "${ROOT}/packages/server/src/cli/baton.ts"`;

    assert.match(await run("env", baton, `${bin}/pytest`, "test_user.py"), /1 passed/);
  });

  it("of a git URL gives the command, all public names, and extras from the same commit", async () => {
    // A repository of its own has the uncommitted changes too.
    const repository = path.join(directory, "repository");
    for (const name of ["pyproject.toml", "LICENSE", ".gitignore", "python", "docs"])
      cpSync(path.join(ROOT, name), path.join(repository, name), { recursive: true });
    const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    for (const command of ["init", "add .", "commit --no-gpg-sign --message test"])
      await run("git", "-C", repository, ...author, ...command.split(" "));

    const bin = await install("from-git", `git+file://${repository}`);

    assert.equal(await run(`${bin}/batonq`, "--version"), manifest.version);
    await run(`${bin}/python`, "-c", "from batonq import *; Client()");
    const code = "from importlib.metadata import requires; print(requires('batonq'))";
    assert.match(
      await run(`${bin}/python`, "-c", code),
      /batonq-server ?@ git\+file:\S+\/repository@\w{40}#subdirectory=/,
    );
  });
});
