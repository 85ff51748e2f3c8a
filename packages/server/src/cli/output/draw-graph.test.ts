import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { drawGraph } from "./draw-graph.ts";

/** @param needs by name, in order */
function drawn(needs: Readonly<Record<string, string>>): string {
  const names = Object.keys(needs);
  const numbers = Object.values(needs).map((before) =>
    before === "" ? [] : before.split(" ").map((name) => names.indexOf(name)),
  );
  return (drawGraph(numbers) ?? [])
    .map(({ node, text }) => (node === undefined ? text : `${text.padEnd(8)}${names[node]}`))
    .join("\n");
}

describe("drawGraph", () => {
  it("draws a fork and its join", () => {
    assert.equal(
      drawn({
        check: "",
        pay: "check",
        reserve: "check",
        label: "check",
        ship: "pay reserve label",
      }),
      [
        "●       check",
        "├─●─╮   pay",
        "├─●─┤   reserve",
        "╰─●─┤   label",
        "╭───╯",
        "●       ship",
      ].join("\n"),
    );
  });

  it("draws chains side by side", () => {
    assert.equal(
      drawn({ start: "", a: "start", aa: "a", b: "start", bb: "b", end: "aa bb" }),
      [
        "●       start",
        "├─●     a",
        "│ ●─╮   aa",
        "╰─● │   b",
        "  ●─┤   bb",
        "╭───╯",
        "●       end",
      ].join("\n"),
    );
  });

  it("draws every node of any graph once, in order, or says that it cannot", async () => {
    const graph = fc
      .array(fc.array(fc.nat(), { minLength: 1, maxLength: 3 }), { maxLength: 30 })
      .map((nodes) => [
        [],
        ...nodes.map((needs, index) =>
          [...new Set(needs.map((need) => need % (index + 1)))].toSorted((a, b) => a - b),
        ),
      ]);
    await fc.assert(
      fc.property(graph, (needs) => {
        const lines = drawGraph(needs) ?? [...needs.keys()].map((node) => ({ node, text: "●" }));
        const nodes = lines.filter(({ node }) => node !== undefined);
        assert.deepEqual(
          nodes.map(({ node }) => node),
          [...needs.keys()],
        );
        for (const { text } of nodes) assert.equal(text.split("●").length, 2, text);
      }),
    );
  });
});
