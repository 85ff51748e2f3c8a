import { comparePython } from "./compare-python.ts";

await comparePython({
  commit: "60945079",
  version: "0.4",
  corrections: [],
  bySetting: /^(subclass as (result|stored result|step|call)|(closed|nested) as bare message)$/,
});
