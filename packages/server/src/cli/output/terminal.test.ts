import assert from "node:assert/strict";
import { afterEach, describe, it } from "node:test";

import * as fc from "fast-check";

import { COMMAND_NAMES } from "../program.ts";
import { commandName, printable, printableLines, withCommandName } from "./terminal.ts";

// What no terminal may get from other people's data: control characters, and marks that turn text around.
const DANGEROUS = /[\p{Cc}\u200e\u200f\u202a-\u202e\u2066-\u2069]/u;

describe("printable", () => {
  it("leaves nothing that steers a terminal", async () => {
    const anyText = fc.string({
      unit: fc.oneof(fc.string({ unit: "binary", maxLength: 1 }), fc.constant("\u001b")),
    });
    await fc.assert(fc.property(anyText, (text) => !DANGEROUS.test(printable(text))));
  });

  it("shows what was there", () => {
    assert.equal(printable("a\u001b[31mb\n\tc\u202ed"), "a\\x1b[31mb\\n\\tc\\u202ed");
  });
});

describe("printableLines", () => {
  it("keeps the ends of lines and tabs", () => {
    assert.equal(printableLines("a\r\n\tb\u0007\rc"), "a\n\tb\\x07\\x0dc");
  });
});

describe("commandName", () => {
  const event = process.env["npm_lifecycle_event"];
  afterEach(() => {
    if (event === undefined) delete process.env["npm_lifecycle_event"];
    else process.env["npm_lifecycle_event"] = event;
  });

  it("names a command that works where this one was typed", () => {
    process.env["npm_lifecycle_event"] = "npx";
    assert.equal(commandName(), "npx baton");

    delete process.env["npm_lifecycle_event"];
    assert.equal(commandName(), "baton");
  });

  it("stands in messages in the place of every command", () => {
    process.env["npm_lifecycle_event"] = "npx";

    for (const name of COMMAND_NAMES) {
      const message = `Type: baton ${name} x`;
      assert.equal(withCommandName(message), message.replace("baton", "npx baton"));
    }
    assert.equal(withCommandName("npx baton runs"), "npx baton runs");
    assert.equal(withCommandName("a baton is a stick"), "a baton is a stick");
  });
});
