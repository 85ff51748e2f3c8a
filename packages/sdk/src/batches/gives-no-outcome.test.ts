import assert from "node:assert/strict";
import { it } from "node:test";
import { runInNewContext } from "node:vm";

import { givesNoOutcome } from "./gives-no-outcome.ts";

const LOOPS = [
  "for (const item of items) USE",
  "for(let[i,item]of items.entries())USE",
  "items.map(async (item, i) => USE)",
  "items.forEach(item=>USE)",
  "for (let i = 0; i < items.length; i++) { const item = items[i]; USE }",
];
const USES = [
  ...["item.input", "item?.input.items", "items[0].input", "items.map(({ input: { to } }) => to)"],
  ...["item", "{ ...item }", "[...items]", "items[0]", "item.succeed", "item['fa' + 'il']"],
  ...["items.map(({ input, ...rest }) => rest)", "items.map((a, b, all) => all)", "item.valueOf()"],
  ...["items.map((a) => a)", "items.map(Object)", "arguments", "eval('it' + 'em')"],
];

it("finds that a handler gives no outcome exactly if running it hands out no way to give one", () => {
  const give = (): void => undefined;
  const reaches = (value: unknown): boolean =>
    value === give || (typeof value === "object" && Object.values(value ?? {}).some(reaches));
  for (const loop of LOOPS) {
    for (const use of USES) {
      const source = `async run(items   , ctx) { ${loop.replace("USE", `sent.push(${use})`)} }`;
      const sent: unknown[] = [];
      const all = [{ input: {}, succeed: give, fail: give }];

      runInNewContext(`({ ${source} }).run(all)`, { sent, all });

      assert.equal(givesNoOutcome(source), !reaches(sent), source);
    }
  }
  for (const source of [String(give.bind(null)), "(...all) => f(all)", "$=>f($)", "([a]) => f(a)"])
    assert.equal(givesNoOutcome(source), false, source);
});
