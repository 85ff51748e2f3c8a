import { createClient } from "@baton/sdk";
import { PLATFORM } from "@baton/sdk/internal";
import { Command, Option } from "commander";

import { INSTALLATIONS } from "../../local-cluster/cluster-plan.ts";
import { EXIT } from "../exit-codes.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";
import { countText } from "../../base/count-text.ts";
import { note, writeLine } from "../output/output.ts";
import { faultTable } from "../../torture/costs/fault-table.ts";
import { openInstallations } from "../../torture/installations/site.ts";
import { tortureInstallations } from "../../torture/installations/torture-installations.ts";
import { JournalReader, readJournals } from "../../torture/journal.ts";
import { inTemporaryPlace, openTortureSite, type TortureSite } from "../../torture/torture-site.ts";
import { torture, type TortureRun, type Verdict } from "../../torture/torture.ts";
import { usageError } from "../../base/shell/cli-error.ts";

interface Flags {
  readonly duration: number;
  readonly rate: number;
  readonly overlap: number;
  readonly seed?: number;
  readonly address?: string;
  readonly only?: string;
  readonly installations?: number;
}

const SEED_MAX = 2 ** 31 - 1;
const RATE_MAX = 10_000;
const OVERLAP_MAX = 5;
const VIOLATIONS_SHOWN_MAX = 50;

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
    .action(runTorture);
}

async function runTorture(flags: Flags): Promise<void> {
  const { duration, rate, seed = Math.floor(Math.random() * SEED_MAX), address, only } = flags;
  if (process.env["BATON_PROFILE"] === "production") {
    throw usageError("Cannot inject faults: BATON_PROFILE is production.");
  }
  if (address === undefined && !PLATFORM.hasSignals) {
    throw usageError(
      "Cannot inject faults into a database on Windows. Use WSL, or give --address.",
    );
  }
  note(`Seed ${seed}. Starting ${address === undefined ? "a cluster" : "workers"} …`);
  const { installations } = flags;
  const site = await (installations === undefined
    ? openTortureSite(address)
    : inTemporaryPlace((place) => openInstallations(place, installations)));
  const journals = new JournalReader(site.journals);
  let isGood = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => {
      note("Stopping the cluster …");
      void site.stop(false).finally(() => process.exit(EXIT.interrupted));
    });
  }
  try {
    const run = { journals, only, seed, durationMs: duration, ratePerSecond: rate, say: note };
    const verdict = await ("victims" in site
      ? tortureOne(site, run, flags.overlap)
      : tortureInstallations(site, run));
    if ("victims" in site) noteProgram(site);
    isGood = verdict.violations.length === 0;
    const also =
      "victims" in site
        ? "no healthy worker lost a job, and no limit, pause or step order was violated"
        : "and each namespace has one home";
    await report(verdict, {
      seed,
      logs: site.logs,
      success: `Nothing was lost or duplicated, ${also}.`,
    });
  } finally {
    journals.close();
    await site.stop(!isGood);
  }
  process.exitCode = isGood ? EXIT.ok : EXIT.failed;
}

function tortureOne(
  { address, impossible, victims }: TortureSite,
  run: TortureRun,
  overlapMax: number,
): Promise<Verdict> {
  for (const what of impossible) note(`skipped: ${what}`);
  const client = createClient({ address, timeoutMs: 60_000 });
  return torture({ ...run, client, victims, overlapMax, isIsolated: overlapMax === 1 }).finally(
    () => client.close(),
  );
}

/** A program that got no jobs would pass without having been tested. */
function noteProgram({ programPids, journals }: TortureSite): void {
  if (programPids.size === 0) return;
  const starts = readJournals(journals).filter(
    ({ kind, pid }) => kind === "started" && programPids.has(pid),
  );
  note(`The worker program has started ${countText(starts.length, "attempt")}.`);
}

async function report(
  verdict: Verdict,
  {
    seed,
    logs,
    success,
  }: { readonly seed: number; readonly logs: string; readonly success: string },
): Promise<void> {
  for (const line of faultTable(verdict.faultCosts)) await writeLine(line);
  const failures = [...verdict.failures].map(([code, count]) => `${count} × ${code}`);
  await writeLine(
    `${countText(verdict.faultCount, "fault")}, ${countText(verdict.acceptedCount, "job")} accepted, ` +
      `${countText(verdict.attemptCount, "attempt")}, ${countText(verdict.runCount, "workflow run")}, ${countText(verdict.tickCount, "tick")}. ` +
      `Submits without an answer: ${failures.join(", ") || "none"}.`,
  );
  const checks = [...verdict.checkCounts]
    .map(([law, count]) => `${law} (${count})`)
    .sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
  note(`Laws checked (cases): ${checks.join(", ") || "none"}.`);
  const others = [...verdict.otherFailures].map(([code, count]) => `${count} × ${code}`);
  if (others.length > 0) note(`Other calls without an answer: ${others.join(", ")}.`);
  for (const violation of verdict.violations.slice(0, VIOLATIONS_SHOWN_MAX)) {
    await writeLine(`violation: ${violation}`);
  }
  await writeLine(
    verdict.violations.length === 0
      ? success
      : `${countText(verdict.violations.length, "violation")} with seed ${seed}. The logs are in ${logs}.`,
  );
}
