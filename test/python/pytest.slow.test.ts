import { it } from "node:test";

import { lacksPython } from "../python-environment.ts";
import { runPytest } from "./run-pytest.ts";

it("passes pytest", { skip: lacksPython() }, (t) => runPytest(t, "slow"));
