import { comparePython } from "./compare-python.ts";

await comparePython({
  commit: "5405dd86",
  version: "0.3",
  corrections: [[/^marker as /, /'cents': 5, '\$batonq'/]],
  bySetting: /^$/,
});
