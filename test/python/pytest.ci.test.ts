import { it } from "node:test";

import { lacksLastPython, lacksPython } from "../python-environment.ts";
import { runPytest } from "./run-pytest.ts";

it("passes pytest on a new Python", { skip: lacksPython() }, async (t) => {
  const lacks = lacksLastPython();
  if (lacks !== false) await t.test("on the last supported version", { skip: lacks });

  await runPytest(t, lacks === false ? "last" : "newest");
});
