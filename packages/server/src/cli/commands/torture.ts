import { createClient } from "@baton/sdk";
import { PLATFORM } from "@baton/sdk/internal";
import { Command } from "commander";

import { EXIT } from "../exit-codes.ts";
import { usageError } from "../failure.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";
import { countText } from "../output/count-text.ts";
import { note, writeLine } from "../output/output.ts";
import { JournalReader } from "../../torture/journal.ts";
import { openTortureSite } from "../../torture/torture-site.ts";
import { torture } from "../../torture/torture.ts";

interface Flags {
  readonly duration: number;
  readonly rate: number;
  readonly seed?: number;
  readonly address?: string;
  readonly only?: string;
}

const SEED_MAX = 2 ** 31 - 1;
const RATE_MAX = 10_000;
const VIOLATIONS_SHOWN_MAX = 50;

/** `baton torture` */
export function createCommand(): Command {
  return new Command("torture")
    .description(
      "Injects faults into a test cluster under load, and checks that nothing was lost or duplicated.",
    )
    .option("--duration <duration>", "how long, such as 60s or 10m", parseDuration, 60_000)
    .option("--rate <n>", "jobs per second", parseInteger(1, RATE_MAX), 50)
    .option("--seed <n>", "repeats the faults of an earlier run", parseInteger(0, SEED_MAX))
    .option("--only <text>", 'only faults whose name contains this, such as "the database"')
    .option(
      "--address <host:port>",
      "gRPC address of your own test cluster, or several separated by commas: faults affect only this command's connections and workers (default: a new local cluster)",
    )
    .action(
      async ({
        duration,
        rate,
        seed = Math.floor(Math.random() * SEED_MAX),
        address,
        only,
      }: Flags) => {
        if (process.env["BATON_PROFILE"] === "production") {
          throw usageError("Cannot inject faults: BATON_PROFILE is production.");
        }
        if (address === undefined && !PLATFORM.hasSignals) {
          throw usageError(
            "Cannot inject faults into a database on Windows. Use WSL, or give --address.",
          );
        }
        note(`Seed ${seed}. Starting ${address === undefined ? "a cluster" : "workers"} …`);
        const site = await openTortureSite(address);
        for (const what of site.impossible) note(`skipped: ${what}`);
        const client = createClient({ address: site.address, timeoutMs: 60_000 });
        const journals = new JournalReader(site.journals);
        let isGood = false;
        for (const signal of ["SIGINT", "SIGTERM"] as const) {
          process.once(signal, () => {
            note("Stopping the cluster …");
            void site.stop(false).finally(() => process.exit(EXIT.interrupted));
          });
        }
        try {
          const verdict = await torture({
            client,
            victims: site.victims,
            journals,
            halts: site.halts,
            only,
            seed,
            durationMs: duration,
            ratePerSecond: rate,
            say: note,
          });
          isGood = verdict.violations.length === 0;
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
            isGood
              ? "Nothing was lost or duplicated, and no limit, pause or step order was violated."
              : `${countText(verdict.violations.length, "violation")} with seed ${seed}. The logs are in ${site.logs}.`,
          );
          // They would keep servers of an earlier release from starting.
          for (const { name, task, ordered } of address === undefined
            ? []
            : await client.limits.list())
            if (ordered && task?.startsWith("torture-")) await client.limits.delete(name);
        } finally {
          client.close();
          journals.close();
          await site.stop(!isGood);
        }
        process.exitCode = isGood ? EXIT.ok : EXIT.failed;
      },
    );
}
