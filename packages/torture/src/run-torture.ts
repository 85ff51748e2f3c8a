/** What `baton torture` does once it has read its options: opens a site, tortures it, and prints the verdict. */
import { createClient } from "@baton/sdk";
import { PLATFORM } from "@baton/sdk/internal";
import { countText, EXIT, note, usageError, writeLine } from "@baton/server/internal";

import { faultTable } from "./costs/fault-table.ts";
import { openInstallations } from "./installations/site.ts";
import { tortureInstallations } from "./installations/torture-installations.ts";
import { JournalReader, readJournals } from "./journal.ts";
import { inTemporaryPlace, openTortureSite, type TortureSite } from "./torture-site.ts";
import { torture, type TortureRun, type Verdict } from "./torture.ts";

export interface TortureFlags {
  readonly duration: number;
  readonly rate: number;
  readonly overlap: number;
  readonly seed: number;
  readonly address?: string;
  readonly only?: string;
  readonly installations?: number;
}

const VIOLATIONS_SHOWN_MAX = 50;

export async function runTorture(flags: TortureFlags): Promise<void> {
  const { duration, rate, seed, address, only } = flags;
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
  const opening =
    installations === undefined
      ? openTortureSite(address)
      : inTemporaryPlace((place) => openInstallations(place, installations));
  // The process ends soon after this function has returned, so the function must wait for the stop.
  let interruption: Promise<void> | undefined;
  // Before the site is open: its processes and its disk would outlive a command that a signal ends during the start.
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.once(signal, () => {
      note("Stopping the cluster …");
      interruption = opening
        .then((site) => site.stop(false))
        .finally(() => process.exit(EXIT.interrupted));
    });
  }
  const site = await opening;
  await interruption;
  const journals = new JournalReader(site.journals);
  let isGood = false;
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
    await interruption;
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
