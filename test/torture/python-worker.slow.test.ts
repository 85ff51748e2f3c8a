import path from "node:path";

import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { testWorkerProgram } from "./worker-program-tests.ts";

testWorkerProgram("Python", lacksPython(), async () => ({
  BATON_TORTURE_WORKER_PROGRAM: path.join(import.meta.dirname, "worker.py"),
  // The program's first line finds its Python on the PATH.
  PATH: [path.dirname(pythonEnvironment()), process.env["PATH"]].join(path.delimiter),
}));
