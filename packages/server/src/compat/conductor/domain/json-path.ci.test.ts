import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readJson } from "../../../base/json/exact-json.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { findByPath, parseJsonPath } from "./json-path.ts";

const INPUT = `{
  "items": [
    { "id": 1, "n": 5, "kind": "a", "tags": ["x", "y"], "ok": true },
    { "id": 2, "n": 1.5, "kind": "Ab", "tags": [], "more": null, "ok": false },
    { "id": 3, "n": "5", "more": { "id": 4 }, "tags": ["y", 1] }
  ],
  "l": [1, 2, 3, 4], "s": ["a", "b", 3], "e": [], "g": [[1, 2], [3]], "below": [-1, -2],
  "m": { "a": 1, "b": 2 }, "min": 2, "a b": 1, "a.b": 3, "é-$": 4, "big": [9007199254740993]
}`;

/** What Conductor 3.32.1 gives for `${workflow.input` and the path. */
const RECORDED = [
  ["['a b']", "1"],
  ["['a.b']", "3"],
  [".é-$", "4"],
  [".big[0]", "9007199254740993"],
  [".big[?(@ == 9007199254740992)]", "[]"],
  [".nope.a", "null"],
  [".nope[*]", "[]"],
  [".l.0", "null"],
  [".l.length", "null"],
  [".m.constructor", "null"],
  [".l[7]", "null"],
  [".l[-1]", "4"],
  [".l[0, -1]", "[1,4]"],
  [".l[1:]", "[2,3,4]"],
  [".l[:-1]", "[1,2,3]"],
  [".l[-2:1]", "[3,4,1]"],
  [".l[0:3:2]", "[1,2,3]"],
  [".m.*", "[1,2]"],
  [".m['a','b','c']", '{"a":1,"b":2}'],
  [".g[*][0]", "[1,3]"],
  [".items[*].id", "[1,2,3]"],
  [".items..id", "[1,2,3,4]"],
  [".items[0]['id','n']", '{"id":1,"n":5}'],
  [".m[?(@.a == 1)]", '[{"a":1,"b":2}]'],
  [".min[?(@ > 1)]", "null"],
  [".l.sum()", "10.0"],
  [".l.min()", "1.0"],
  [".l.max()", "4.0"],
  [".l.avg()", "2.5"],
  [".l.stddev()", "1.118033988749895"],
  [".big.sum()", "9.007199254740992E15"],
  [".e.sum()", "null"],
  [".l.sum(1, $.workflow.input.min)", "13.0"],
  [".l.length()", "4"],
  [".m.size()", "2"],
  [".min.length()", "null"],
  [".items[*].tags.length()", "[2,0,2]"],
  [".m.keys()", '["a","b"]'],
  [".l.first()", "1"],
  [".l.last()", "4"],
  [".l.index(-2)", "3"],
  ['.s.concat("-", 1)', '"ab-1"'],
  [".l.nope()", "null"],
  [".items[?(@.n > 1)].id", "[1,2]"],
  [".items[?(@.n == 5)].id", "[1,3]"],
  [".items[?(@.n === 5)].id", "[1]"],
  [".items[?(@.n != '5')].id", "[2]"],
  [".items[?(@.kind >= 'a')].id", "[1]"],
  [".items[?(@.id>=$.workflow.input.min)].id", "[2,3]"],
  [".items[?(@.more)].id", "[2,3]"],
  [".items[?(!@.more)].id", "[1]"],
  [".items[?(@.more == null)].id", "[1,2]"],
  [".items[?(@.more.id)].id", "[3]"],
  [".items[?(@.ok == false || @.id == 3)].id", "[2,3]"],
  [".items[?(!(@.id == 1 && @.ok == true))].id", "[2,3]"],
  [".items[?(@.kind =~ /a.*/i)].id", "[1,2]"],
  [".items[?(@.kind =~ /b/)].id", "[]"],
  [".items[?(@.tags =~ /x/)].id", "[1]"],
  [".items[?(@.id in [1, 3])].id", "[1,3]"],
  [".items[?(@.kind nin ['a'])].id", "[2,3]"],
  [".items[?('y' in @.tags)].id", "[1,3]"],
  [".items[?(@.id nin @.nope)].id", "[]"],
  [".items[?(@.tags subsetof ['x', 'y'])].id", "[1,2]"],
  [".items[?(@.tags anyof [1])].id", "[3]"],
  [".items[?(@.tags noneof ['y'])].id", "[2]"],
  [".items[?(@.tags contains 'x')].id", "[1]"],
  [".items[?(@.kind contains 'b')].id", "[2]"],
  [".items[?(@.tags size 2)].id", "[1,3]"],
  [".items[?(@.tags empty true)].id", "[2]"],
  [".items[?(@.tags.length() < 2)].id", "[2]"],
  [".items[?(@.tags[?(@ == 'x')] empty false)].id", "[1]"],
  [".items[?(@.tags[?(@ == 'x')])].id", "[1,2,3]"],
  [".items[?(@.tags == ['x','y'])].id", "[1]"],
  [".e.append(1)", "[1]"],
] as const;

/** Conductor has plain bugs here, or refuses what earlier releases took. */
const DIFFERENT = [
  [".l[1:-1]", "[2,3]"],
  [".l[:]", "[1,2,3,4]"],
  [".g[1].last()", "3"],
  [".below.max()", "-1.0"],
  [".items.first().id", "1"],
  [".items[?($.workflow.input.min)].id", "[1,2,3]"],
  [".items[?(@.kind == a)].id", "[1]"],
  [".a b", "1"],
] as const;

function find(value: unknown, path: string): unknown {
  const parsed = parseJsonPath(path);
  assert.ok(parsed !== undefined, path);
  return findByPath(value, parsed, (name) => (name === "workflow" ? { input: value } : undefined));
}

describe("JSONPath", () => {
  for (const [path, expected] of [...RECORDED, ...DIFFERENT]) {
    it(`finds ${path}`, () => assert.equal(JSON.stringify(find(readJson(INPUT), path)), expected));
  }

  for (const path of [
    ".",
    ".l[0",
    ".l[a]",
    ".l[?(@.a = 1)]",
    ".l[(@.length-1)]",
    ".l[?(@ =~ /(/)]",
  ]) {
    it(`cannot read ${path}`, () => assert.equal(parseJsonPath(path), undefined));
  }

  it("cannot read filters that are nested thousands of times", () => {
    assert.equal(parseJsonPath(`[?${"(".repeat(50_000)}@${")".repeat(50_000)}]`), undefined);
  });

  it("treats __proto__ as any other name", () => {
    const found = find(readJson('{"__proto__":{"a":1},"b":2}'), "['__proto__','b']");

    assert.equal(JSON.stringify(found), '{"__proto__":{"a":1},"b":2}');
  });

  it("scans a list of 100,000 objects", () => {
    const items = Array.from({ length: 100_000 }, (_, id) => ({ id, name: "x" }));

    assert.deepEqual(find({ items }, "..[?(@.id == 7)].name"), ["x"]);
  });

  const deep = readJson(`${'{"a":'.repeat(60)}1${"}".repeat(60)}`);
  for (const [what, value, path] of [
    ["a pattern that backtracks", [`${"a".repeat(100)}b`], "[?(@ =~ /(a|aa)+/)]"],
    ["scans that multiply", deep, "..*".repeat(10)],
    ["a result that repeats a large value", ["x".repeat(1e6)], `[${"0,".repeat(999)}0]`],
  ] as const) {
    it(`stops ${what}`, () => assert.throws(() => find(value, path), StepProblem));
  }
});
