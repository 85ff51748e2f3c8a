import type { TortureFlags } from "@baton/torture";
import { Command, Option } from "commander";

import { usageError } from "../../base/shell/cli-error.ts";
import { VERSION } from "../../base/version.ts";
import { INSTALLATIONS } from "../../local-cluster/cluster-plan.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";

type Flags = Omit<TortureFlags, "seed"> & { readonly seed?: number };

const SEED_MAX = 2 ** 31 - 1;
const RATE_MAX = 10_000;
const OVERLAP_MAX = 5;

/** `baton torture` */
export function createCommand(): Command {
  return new Command("torture")
    .description(
      "Injects faults into a test cluster under load, and checks that nothing was lost or duplicated.",
    )
    .option("--duration <duration>", "how long, such as 60s or 10m", parseDuration, 60_000)
    .option("--rate <n>", "jobs per second", parseInteger(1, RATE_MAX), 50)
    .option(
      "--overlap <n>",
      "faults at the same time; with 1, each waits for the recovery from the one before",
      parseInteger(1, OVERLAP_MAX),
      2,
    )
    .option("--seed <n>", "repeats the faults of an earlier run", parseInteger(0, SEED_MAX))
    .option("--only <text>", 'only faults whose name contains this, such as "the database"')
    .option(
      "--address <host:port>",
      "gRPC address of your own test cluster, or several separated by commas: faults affect only this command's connections and workers (default: a new local cluster)",
    )
    .addOption(
      new Option(
        "--installations <n>",
        "misroutes calls among several installations, and kills each; needs HAProxy or nginx",
      )
        .argParser(parseInteger(2, INSTALLATIONS.length))
        .conflicts("address"),
    )
    .action(loadAndRun);
}

async function loadAndRun(flags: Flags): Promise<void> {
  const { runTorture } = await import("@baton/torture").catch((error: unknown) => {
    if (!String(error).includes("Cannot find package '@baton/torture'")) throw error;
    throw usageError(
      "Cannot inject faults: the package @baton/torture is not installed. " +
        `Pack it in a clone of Baton ${VERSION} with "npm pack -w packages/torture --pack-destination /tmp", ` +
        `then run this in your project: npm install /tmp/baton-torture-${VERSION}.tgz`,
    );
  });
  await runTorture({ ...flags, seed: flags.seed ?? Math.floor(Math.random() * SEED_MAX) });
}
