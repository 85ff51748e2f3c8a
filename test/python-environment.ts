/**
 * Virtual environments in which `import batonq` finds this working copy. Their packages are installed once for each user, and shared
 * by all working copies. `BATON_TEST_PYTHON` names a Python that has the development packages and the SDK, to use in their place.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";

export interface PythonWanted {
  /** Pinned requirements, in place of the development packages. The SDK's dependencies are added. */
  readonly packages?: readonly string[];
}

const ROOT = path.dirname(import.meta.dirname);
const CACHE = path.join(homedir(), ".cache", "baton-test", "python");
const PINS = path.join(ROOT, "python", "requirements-dev.txt");
const VERSION = "3.15";
/** With the wait for other test files that install. */
const INSTALL_MS_MAX = 10 * 60_000;

/** The marker comes last, so an interrupted installation is repeated. Python takes the lock, because macOS has no `flock`. */
const MAKE_ENVIRONMENT = `
import fcntl, pathlib, subprocess, sys, venv
shared, own, source = map(pathlib.Path, sys.argv[1:4])
site = "lib/python%d.%d/site-packages" % sys.version_info[:2]
lock = open(f"{shared}.lock", "w")
fcntl.flock(lock, fcntl.LOCK_EX)
if not (shared / "installed").exists():
    venv.create(shared, clear=True, symlinks=True, with_pip=True)
    subprocess.run([shared / "bin/python", "-m", "pip", "install", "--quiet", "--no-compile", *sys.argv[4:]], check=True)
    (shared / "installed").touch()
if not (own / "installed").exists():
    venv.create(own, clear=True, symlinks=True)
    # Without bytecode each start takes seconds. It stays out of the working tree, which other tests copy meanwhile.
    # A test that rewrites a module passes -B, because Python takes a file of the same size and second for unchanged.
    caching = f"import sys; sys.dont_write_bytecode = '-B' in sys.orig_argv; sys.pycache_prefix = {str(shared / 'bytecode')!r}"
    (own / site / "baton.pth").write_text(f"{source}\\n{shared / site}\\n{caching}\\n")
    (own / "installed").touch()
`;

/** @returns why tests that need Python are skipped */
export function lacksPython(): string | false {
  if (process.env["BATON_TEST_PYTHON"] || findPython() !== undefined) return false;
  return `needs Python ${VERSION} with venv, on the PATH or from pyenv`;
}

/** Makes an environment if it is missing. Run its tools as modules: `python -m pytest`. @returns the path of its Python */
export function pythonEnvironment({ packages }: PythonWanted = {}): string {
  const given = process.env["BATON_TEST_PYTHON"];
  if (given && packages === undefined) return given;
  const python = given || findPython();
  assert.ok(python !== undefined, `This ${lacksPython()}`);
  const wanted = packages ? [...pinnedDependencies(), ...packages] : pins();
  const shared = path.join(CACHE, nameOf(python, ...wanted));
  const own = path.join(shared, "working-copies", nameOf(ROOT, MAKE_ENVIRONMENT));
  if (!existsSync(path.join(own, "installed"))) {
    mkdirSync(CACHE, { recursive: true });
    const source = path.join(ROOT, "python", "src");
    const { status, stderr, error } = spawnSync(
      python,
      ["-c", MAKE_ENVIRONMENT, shared, own, source, ...wanted],
      { encoding: "utf8", timeout: INSTALL_MS_MAX },
    );
    assert.equal(status, 0, `Cannot make a Python environment: ${error?.message ?? stderr}`);
  }
  return path.join(own, "bin", "python");
}

/** An installed interpreter, without packages. */
export function findPython(): string | undefined {
  const pyenv = process.env["PYENV_ROOT"] ?? path.join(homedir(), ".pyenv");
  const ofPyenv = globSync(path.join(pyenv, "versions", `${VERSION}.*`, "bin", "python"));
  for (const candidate of [...ofPyenv.sort(), `python${VERSION}`]) {
    // Debian packages ensurepip separately.
    const probe = ["-c", "import ensurepip, sys; print(sys.executable)"];
    const { status, stdout } = spawnSync(candidate, probe, { encoding: "utf8" });
    if (status === 0) return stdout.trim();
  }
  return undefined;
}

function pins(): readonly string[] {
  return readFileSync(PINS, "utf8").match(/^\w.*/gm) ?? [];
}

/** Of the SDK. */
export function pinnedDependencies(): readonly string[] {
  const project = readFileSync(path.join(ROOT, "pyproject.toml"), "utf8");
  const names = /^dependencies = \[[^\]]*/m.exec(project)?.[0].match(/(?<=")[\w-]+/g) ?? [];
  return pins().filter((pin) => names.some((name) => pin.startsWith(`${name}==`)));
}

function nameOf(...parts: readonly string[]): string {
  return hash("sha256", parts.join("\n")).slice(0, 16);
}
