import { execFileSync } from "node:child_process";
import { join } from "node:path";

import { findPython, lacksPython } from "../../test/python-environment.ts";
import { readSnapshot } from "./snapshots.ts";
import { Surface } from "./surface.ts";

/** The names and signatures of the Python SDK. Without Python, its snapshot. */
export function pythonSurface(root: string): Surface {
  const python = findPython();
  if (python === undefined) {
    console.log(`Skipped the Python SDK: it ${lacksPython()}.`);
    return readSnapshot(root, "python");
  }
  const program = join(root, "scripts/contracts/python_surface.py");
  const text = execFileSync(python, ["-X", "utf8", program], { encoding: "utf8" });
  return Surface.parse(text.trimEnd().split("\n"));
}
