import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { describe, it } from "node:test";

import { testContext } from "../../test/task-context.ts";
import { ContainerOutput } from "./container-output.ts";
import { demultiplex } from "./docker/demultiplex.ts";

function logOf(...chunks: readonly (string | Buffer)[]): readonly string[] {
  const { ctx, log } = testContext();
  const output = new ContainerOutput(ctx, { keepsStdout: false });
  for (const chunk of chunks) output.write("stdout", Buffer.from(chunk));
  output.flush();
  output.flush();
  return log;
}

describe("the output of a container", () => {
  it("keeps characters and streams apart, wherever chunks and frames end", async () => {
    const { ctx, log } = testContext();
    const euro = Buffer.from("€\n");
    const frame = (stream: number, bytes: Buffer) => [
      stream,
      0,
      0,
      0,
      0,
      0,
      0,
      bytes.length,
      ...bytes,
    ];
    const bytes = [
      ...frame(1, euro.subarray(0, 1)),
      ...frame(2, Buffer.from("error\n")),
      ...frame(2, Buffer.alloc(0)),
      ...frame(1, euro.subarray(1)),
    ];

    await demultiplex(
      Readable.from(bytes.map((byte) => Buffer.of(byte))),
      new ContainerOutput(ctx, { keepsStdout: false }),
    );

    assert.deepEqual(log, ["error", "€"]);
  });

  it("replaces invalid UTF-8, and logs a last line without a newline", () => {
    assert.deepEqual(logOf("a", Buffer.of(0xff), "\n\nb", Buffer.of(0xe2)), ["a�", "", "b�"]);
  });

  it("splits a long line between characters, and between words if it can", () => {
    const emoji = `a${"😀".repeat(6_000)}`;

    assert.equal(logOf(emoji).join(""), emoji);
    assert.ok(logOf(emoji).every((line) => line.isWellFormed() && line.length <= 5_000));
    assert.equal(logOf(`${"a".repeat(4_995)} password\n`)[1], "password");
  });

  it("logs the first and the last lines of too many, and counts the others", () => {
    const log = logOf(Array.from({ length: 20_000 }, (_, index) => `${index}\n`).join(""));

    assert.deepEqual(log.slice(8_999, 9_003), [
      "8999",
      "The log is full. The last lines follow when the container ends.",
      `${1_000 * "9000\n".length + 9_900 * "10000\n".length} bytes of stdout are omitted here.`,
      "19900",
    ]);
    assert.deepEqual([log.length, log.at(-1)], [9_102, "19999"]);
  });

  it("logs a bounded part of an endless line", () => {
    const log = logOf(...Array.from({ length: 200 }, () => "x".repeat(65_536)));

    assert.ok(log.join("").length < 2_100_000);
  });
});
