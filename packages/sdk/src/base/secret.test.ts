import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { it } from "node:test";

it("warns once of secrets that text names, also under BATON_STRICT, and not of secret()", () => {
  const program = `
    import { secret, withReferences } from ${JSON.stringify(import.meta.resolve("./secret.ts"))};
    process.on("warning", ({ code }) => console.log(code));
    for (const text of [secret("a"), "$\${secret.a}", "\${secret.a}", "\${secret.b}"]) {
      console.log(withReferences(text, undefined));
      await new Promise(setImmediate);
    }`;

  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    env: { BATON_STRICT: "true" },
    encoding: "utf8",
  });

  assert.deepEqual(stdout.trim().split("\n"), [
    ...["${secret.a}", "$${secret.a}"],
    ...["${secret.a}", "BATON_SECRET_IN_TEXT", "${secret.b}"],
  ]);
});
