import { cp } from "node:fs/promises";
import path from "node:path";

import { mustRun } from "../../scripts/gates/run-tool.ts";
import { goCommand } from "../go-environment.ts";
import { programIn, TODAY, WAIT_MS, type Release } from "./release.ts";

/** Compiles holders/holder.go with the SDK of a release. @returns the executable */
export async function goHolderOf({ directory, folder }: Release): Promise<string> {
  const module = path.join(directory, "go");
  const binary = path.join(folder, "holder");
  await cp(programIn(TODAY, "holders/holder.go"), path.join(module, "holder/main.go"));
  await mustRun(
    TODAY,
    [goCommand(), "build", "-buildvcs=false", "-trimpath", "-o", binary, "./holder"],
    { directory: module, timeoutMs: 5 * WAIT_MS },
  );
  return binary;
}
