import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, it } from "node:test";

const MODULE = import.meta.resolve("../../packages/server/src/embed/application/signals.ts");
/** What an application does, and whether it handles the signal. */
const APPLICATIONS = {
  "has no handler, and blocks": ["kill = () => { send(); for (;;); }", false],
  "has removed its handler": ["process.on(S, send); await 0; process.off(S, send)", false],
  exits: ["process.on(S, () => process.exit(7))", true],
  "ends by a second signal": ["process.once(S, () => setTimeout(send))", true],
  "acts only as the sole listener": [
    "process.prependListener(S, function it() { if (process.listenerCount(S) === 1) { process.off(S, it); send(); } })",
    true,
  ],
} as const;

describe("observing signals changes no exit of an application", () => {
  for (const [name, [code, isHandled]] of Object.entries(APPLICATIONS))
    it(`that ${name}`, () => {
      const observe = `(await import("${MODULE}")).observeSignals(() => fs.writeSync(1, "seen"))`;
      const alone = endOf(code);

      assert.deepEqual(endOf(`${observe}; ${code}`), { ...alone, stdout: isHandled ? "seen" : "" });
    });
});

function endOf(code: string) {
  const program = `import fs from "node:fs"; const S = "SIGTERM", send = () => process.kill(process.pid, S); let kill = send;
    setTimeout(() => {}, 1e6); ${code}; setImmediate(kill)`;
  const options = {
    input: program,
    encoding: "utf8",
    timeout: 60_000,
    killSignal: "SIGKILL",
  } as const;
  const { status, signal, stdout } = spawnSync(process.execPath, ["--input-type=module"], options);
  return { status, signal, stdout };
}
