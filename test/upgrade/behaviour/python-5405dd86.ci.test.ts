import { comparePython } from "./compare-python.ts";

await comparePython({
  commit: "5405dd86",
  version: "0.3",
  corrections: [
    [/^marker as /, /'cents': 5, '\$batonq'/],
    [/^(closed|nested) as bare message$/, /'author': None/],
  ],
  bySetting: /^subclass as (result|stored result|step|call)$/,
});
