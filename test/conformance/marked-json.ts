/** Generated JSON that has every marker of docs/protocol.md#markers-in-data where Baton would look for it. */
import * as fc from "fast-check";

const STORED = `stored:01900000-0000-7000-8000-000000000000:2:${"a".repeat(64)}:::`;
const TEXTS = [
  ...[STORED, "encoded:k::e30=", "~encoded:k::e30=", '{"$batonq":{"unset":["a"]}}', ',"$batonq":'],
  ...["${secret.key}", "$${secret.key}", "${input.cents}", "$${input}", "${tick.nominalTime}"],
  ...["*app event", "batonq:exact", "approval:a", "(input)", String.raw`\u0024batonq`],
];
const NAMES = ["$batonq", "$batonq~", "$batonq~~", 'a"$batonq', "$baton", "$class", "value", "a"];
const FORMS = [
  { cents: 5, $batonq: { value: { cents: 999_999 } } },
  { cents: "5", $batonq: { types: [[["cents"], "int"]] } },
  { cents: 5, $batonq: { unset: ["cents"], like: "shop:Refund" } },
  { $batonq: { lost: "why", value: { cents: 1 } } },
  { $batonq: { types: [[[], "tuple"]], value: [1] } },
  { $batonq: {} },
  { $class: "decimal:Decimal", of: "1" },
  ...TEXTS.map((text) => ({ $baton: text })),
];

const { object } = fc.letrec<{ value: unknown; object: object }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, 1, ...TEXTS),
    fc.constantFrom(...FORMS),
    fc.array(tie("value"), { maxLength: 3 }),
    tie("object"),
  ),
  object: fc.dictionary(fc.constantFrom(...NAMES, ...TEXTS), tie("value"), {
    maxKeys: 4,
    noNullPrototype: true,
  }),
}));

/** Each has a marker at its top, every marker below, and generated members. */
export async function markedObjects(seed: number, count: number): Promise<readonly object[]> {
  return (
    await fc.sample(fc.array(object, { minLength: 10, maxLength: 10 }), { seed, numRuns: count })
  ).map((generated, index) => ({
    ...FORMS[index % FORMS.length],
    forms: FORMS,
    names: Object.fromEntries(NAMES.map((name) => [name, { unset: [name] }])),
    generated,
  }));
}
