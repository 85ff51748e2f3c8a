/** A copy of the working tree in which a test types commands. */
import { rmSync } from "node:fs";
import path from "node:path";

import { copyWorkingTree } from "../../scripts/working-copy.ts";
import { Terminal } from "../terminal.ts";

export class Clone extends Terminal {
  constructor() {
    super(copyWorkingTree(path.join(import.meta.dirname, "../..")));
    for (const made of ["bin", "config/certs"]) this.remove(made);
  }

  /** @param part of the clone; by default all of it */
  remove(part = "."): void {
    rmSync(path.join(this.root, part), { recursive: true, force: true });
  }
}
