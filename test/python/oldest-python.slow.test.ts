import { it } from "node:test";

import { lacksPython } from "../python-environment.ts";
import { runPytest } from "./run-pytest.ts";

/** One Python is enough for the tests that spend their time starting Node. */
const SELECTED =
  "not (test_fixture or either_relay or typescript or test_web_servers or test_dev_)";

it("passes pytest on the oldest Python", { skip: lacksPython() }, (t) =>
  runPytest(t, "oldest", SELECTED),
);
