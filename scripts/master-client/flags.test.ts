import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readFlags } from "./flags.ts";

describe("the flags of bin/client", () => {
  it("take one or two dashes, an equals sign, and a value that begins with a dash", () => {
    const flags = readFlags([
      "--type=a=b",
      "-payload",
      "-5",
      "-timeout=7",
      "-insecure-skip-verify",
    ]);

    assert.deepEqual(
      [flags.type, flags.payload, flags.timeoutSeconds, flags["insecure-skip-verify"]],
      ["a=b", "-5", 7, true],
    );
  });

  it("keep verifying the server with -insecure-skip-verify=false", () => {
    assert.equal(readFlags(["-insecure-skip-verify=false"])["insecure-skip-verify"], false);
  });

  for (const [words, message] of [
    // Go would ignore the word, and submit the default job.
    [["list"], /Expected a flag, got "list"/],
    [["-paylod", "x"], /Expected a flag, got "-paylod"/],
    [["-payload"], /-payload needs a value/],
    [["-action", "status"], /needs the job's id/],
    [["-action", "stop"], /one of submit, status, list, cancel/],
    [["-timeout", "5s"], /whole number of seconds/],
    [["-cert", "a.pem"], /both -cert and -key/],
  ] as const) {
    it(`refuse ${words.join(" ")}`, () => assert.throws(() => readFlags(words), message));
  }
});
