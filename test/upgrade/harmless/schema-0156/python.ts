import type { HarmlessPrograms } from "../program.ts";

const FILE = "schema-0156/programs.py";

export const PYTHON: HarmlessPrograms = {
  "Python tells two classes with the same fields apart, beside data that resembles its marker": {
    rows: ["Python obeys a field `$batonq`"],
    needs: "Python",
    outcome: "Rejected {'$batonq~': 1}",
    run: (site) => site.python(FILE, "marker"),
  },
  "a Python task and a step return a subclass of their annotation, and their callers test for it": {
    rows: [],
    needs: "Python",
    outcome: ["no funds", "no funds", "no funds"],
    run: (site) => site.python(FILE, "subclass"),
  },
  "a Python function without returns merges a closed model as a patch": {
    rows: [],
    needs: "Python",
    outcome: { name: "Ada", email: "ada@example.com" },
    run: (site) => site.python(FILE, "patch"),
  },
  "a Python message is repeated, as its model and as a dictionary": {
    rows: ["A message of another class"],
    needs: "Python",
    outcome: [5, 7],
    run: (site) => site.python(FILE, "repeat"),
  },
  "an embedding Python application names a secret in a text of its own": {
    rows: ["Under Python's embedding"],
    needs: "Python",
    outcome: { byFunction: true, inText: true },
    async run(site) {
      await site.client.secrets.set("bank", "open sesame");
      return site.python(FILE, "embedded_secret");
    },
  },
};
