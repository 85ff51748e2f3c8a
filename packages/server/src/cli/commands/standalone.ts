import path from "node:path";

import { Command } from "commander";

import { copyServer } from "../../embed/copy-server.ts";
import { writeLine } from "../output/output.ts";

const PACKAGE = path.resolve(import.meta.dirname, "../../..");

/** `baton standalone` */
export function createCommand(): Command {
  return new Command("standalone")
    .description(
      'Copies the server and its libraries into the output of Next.js with output: "standalone". Run it after next build.',
    )
    .argument("[folder]", "the output of the build", ".next/standalone")
    .action(async (folder: string) => {
      const count = copyServer(PACKAGE, path.resolve(folder));
      await writeLine(`Copied ${count} packages into ${folder}.`);
    });
}
