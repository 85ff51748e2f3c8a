import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { processOf, takeInstallLock } from "./launch/install-lock.mjs";
import { aDirectory } from "./launch/test-directory.ts";

const REPOSITORY = dirname(import.meta.dirname);

describe("takeInstallLock", () => {
  const LOCK = ".baton-install.lock";

  it("lets one start in at a time", async () => {
    const root = aDirectory({ "package.json": {} });
    let inside = 0;
    let most = 0;
    const start = async (): Promise<void> => {
      const lock = await takeInstallLock(root, () => undefined);
      most = Math.max(most, (inside += 1));
      await sleep(20);
      inside -= 1;
      lock.release();
    };

    await Promise.all([start(), start(), start()]);

    assert.equal(most, 1);
  });

  it("takes over from a start that was killed", async () => {
    const gone = { pid: await aDeadPid(), startedAt: "1" };
    const owner = { token: "t", host: hostname(), launcher: gone, npm: gone };
    const root = aDirectory({ [LOCK]: owner });

    const lock = await takeInstallLock(root, () => assert.fail("waited for a dead process"));

    lock.release();
  });

  it("takes over when the owner's process id belongs to another program by now", async () => {
    const other = { pid: process.pid, startedAt: "1" };
    const root = aDirectory({ [LOCK]: { token: "t", host: hostname(), launcher: other } });

    const lock = await takeInstallLock(root, () => assert.fail("waited for another program"));

    lock.release();
  });

  const living = processOf(process.pid);
  const waits = {
    "for a living owner": { host: hostname(), launcher: living },
    "for the npm of a start that was killed": {
      host: hostname(),
      launcher: { pid: 2 ** 22 + 1, startedAt: "1" },
      npm: living,
    },
    "for an owner on another machine": {
      host: "elsewhere",
      launcher: { pid: 2 ** 22 + 1, startedAt: "1" },
    },
  };
  for (const [name, owner] of Object.entries(waits)) {
    it(`waits ${name}`, async () => {
      const root = aDirectory({ [LOCK]: { token: "t", ...owner } });
      const waited = Promise.withResolvers<void>();

      const taken = takeInstallLock(root, () => waited.resolve());

      await waited.promise;
      rmSync(join(root, LOCK));
      (await taken).release();
    });
  }
});

async function aDeadPid(): Promise<number> {
  const child = spawn(process.execPath, ["--version"], { stdio: "ignore" });
  await once(child, "exit");
  return child.pid ?? assert.fail("not started");
}

describe("launch", () => {
  /** Says what happens to it, one word per line; `argv[3]` is its exit code after SIGTERM. */
  const PROBE = `
    import { onParentExit } from "./run/parent.ts";
    process.on("SIGINT", () => console.log("SIGINT"));
    process.on("SIGTERM", () => { console.log("SIGTERM"); process.exit(Number(process.argv[2] ?? 0)); });
    onParentExit(() => { console.log("orphan"); process.exit(0); });
    setInterval(() => undefined, 1000);
    console.log("up", process.pid, process.cwd(), process.execArgv.join(" "));
  `;
  const aClone = (program: string): string => {
    const root = aDirectory({
      "package-lock.json": { packages: {} },
      "node_modules/.package-lock.json": { packages: {} },
      "package.json": {
        name: "baton",
        version: "1.0.0",
        type: "module",
        bin: { baton: "scripts/baton.mjs" },
        scripts: { baton: "node scripts/launch.mjs baton" },
      },
      "packages/server/src/cli/baton.ts": program,
      "examples/readme.txt": "",
    });
    for (const path of [
      "scripts/baton.mjs",
      "scripts/launch.mjs",
      "scripts/launch",
      "packages/server/src/cli/run/parent.ts",
    ]) {
      cpSync(join(REPOSITORY, path), join(root, path), { recursive: true });
    }
    return root;
  };
  const start = (
    file: string,
    args: readonly string[],
    cwd: string,
    env: NodeJS.ProcessEnv = {},
  ) => {
    const clean = Object.entries(process.env).filter(([key]) => !/^(npm_|INIT_CWD)/.test(key));
    const child = spawn(file, args, {
      cwd,
      env: { ...Object.fromEntries(clean), ...env },
      stdio: ["ignore", "pipe", "inherit"],
    });
    return { child, lines: createInterface({ input: child.stdout })[Symbol.asyncIterator]() };
  };
  const launch = (root: string, args: readonly string[] = [], env: NodeJS.ProcessEnv = {}) =>
    start(process.execPath, ["scripts/launch.mjs", "baton", ...args], root, env);
  const nextLine = async (lines: AsyncIterator<string>): Promise<string> =>
    String((await lines.next()).value);
  const ended = async (child: ChildProcess): Promise<unknown> => (await once(child, "exit")).at(-2);

  it("runs the TypeScript file with the source condition and ends with its code", async () => {
    const root = aClone("console.log(process.argv.slice(2).join()); process.exit(7);");

    const { child, lines } = launch(root, ["a", "--b"]);
    const exit = ended(child);

    assert.equal(await nextLine(lines), "a,--b");
    assert.equal(await exit, 7);
  });

  it("runs where the user typed the command", async () => {
    const root = aClone("console.log(process.cwd());");

    const { lines } = launch(root, [], { INIT_CWD: join(root, "examples") });

    assert.equal(await nextLine(lines), join(root, "examples"));
  });

  it("runs by npx in every folder of the clone", async () => {
    const root = aClone("console.log(process.cwd(), process.argv.slice(2).join());");

    const { lines } = start("npx", ["baton", "a", "--b"], join(root, "examples"));

    assert.equal(await nextLine(lines), `${join(root, "examples")} a,--b`);
  });

  it("ends by the signal that ended its child", async () => {
    const { child } = launch(aClone(`process.kill(process.pid, "SIGKILL");`));

    const [code, signal] = await once(child, "exit");

    assert.deepEqual([code, signal], [null, "SIGKILL"]);
  });

  it("passes SIGTERM on and waits for the child's own end", async () => {
    const { child, lines } = launch(aClone(PROBE), ["5"]);
    assert.match(await nextLine(lines), /^up .*--conditions=source/);
    const exit = ended(child);

    child.kill("SIGTERM");

    assert.equal(await nextLine(lines), "SIGTERM");
    assert.equal(await exit, 5);
  });

  it("leaves SIGINT to the terminal, which sends it to the child too", async () => {
    const { child, lines } = launch(aClone(PROBE));
    assert.match(await nextLine(lines), /^up/);
    const exit = ended(child);

    child.kill("SIGINT");
    child.kill("SIGTERM");

    assert.equal(await nextLine(lines), "SIGTERM");
    assert.equal(await exit, 0);
  });

  it("lets the child know when it was killed with -9", async () => {
    const { child, lines } = launch(aClone(PROBE));
    assert.match(await nextLine(lines), /^up/);

    child.kill("SIGKILL");

    assert.equal(await nextLine(lines), "orphan");
  });

  it("lets a child know that asks only after its parent has gone", async () => {
    const late = `
      import { once } from "node:events";
      import { onParentExit } from "./run/parent.ts";
      console.log("up");
      const gone = once(process, "disconnect");
      process.channel?.ref();
      await gone;
      onParentExit(() => console.log("orphan"));
    `;
    const { child, lines } = launch(aClone(late));
    assert.equal(await nextLine(lines), "up");

    child.kill("SIGKILL");

    assert.equal(await nextLine(lines), "orphan");
  });

  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    it(`stops the child when npm was ended by ${signal}`, async () => {
      const { child, lines } = start("npm", ["run", "--silent", "baton"], aClone(PROBE));
      assert.match(await nextLine(lines), /^up/);

      child.kill(signal);

      assert.equal(await nextLine(lines), "SIGTERM");
    });
  }

  for (const file of ["scripts/launch.mjs", "packages/server/src/cli/baton.ts"]) {
    it(`says which Node is needed when an older one runs ${file}`, async () => {
      const older = `Object.defineProperty(process.versions, "node", { value: "24.21.0" })`;
      const flags = ["--conditions=source", `--import=data:text/javascript,${older}`];
      const child = spawn(process.execPath, [...flags, file], { cwd: REPOSITORY });
      const exit = ended(child);

      const message = String(await once(child.stderr, "data"));

      assert.match(message, /needs Node 26 or newer; this is Node 24\.21\.0\./);
      assert.equal(await exit, 1);
    });
  }

  it("names the commands when it gets one that it does not know", async () => {
    const child = spawn(process.execPath, ["scripts/launch.mjs", "nonsense"], { cwd: REPOSITORY });
    const exit = ended(child);

    const message = String(await once(child.stderr, "data"));

    assert.match(message, /Expected one of dev, baton, .*got "nonsense"/);
    assert.equal(await exit, 1);
  });
});
