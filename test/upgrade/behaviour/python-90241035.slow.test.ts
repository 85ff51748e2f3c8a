import { comparePython } from "./compare-python.ts";

await comparePython({
  commit: "90241035",
  version: "0.2",
  corrections: [
    [/^union as (argument|bulk|input|result|step|call|message)$/, /^Rejected\(/],
    // It was stored as an acceptance. A client of that release sees the note that tells them apart.
    [/^union as stored result$/, /^\{'note': 'no'\}$/],
    [/^subclass as (argument|bulk|input|message)$/, /^FullCard\(/],
  ],
  bySetting:
    /^(scalars as bare call|dictionary as stored result|subclass as (result|stored result|step|call)|(closed|nested) as bare message)$/,
});
