import { BatonError, type Diagnosis, type Finding, type SetAsideItem } from "@baton/sdk";
import { Option, type Command } from "commander";

import { reasonOf } from "../../base/error-reason.ts";
import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { EXIT, type ExitCode } from "../exit-codes.ts";
import { countText } from "../../base/count-text.ts";
import { findingPage, manualLine } from "../output/manual-link.ts";
import { note, writeLine, writeView } from "../output/output.ts";
import { harmLabel, subjectLines } from "../output/risk-text.ts";
import { paint, printable, printableBlock, withCommandName } from "../output/terminal.ts";
import { agoText } from "../output/time-text.ts";

/** Of each loop; `--json` has more. */
const ITEMS_SHOWN_MAX = 5;

/** Timeout of the call. With the SDK's default, an outage would be reported only after long retries. */
const ANSWER_MS_MAX = 8_000;

/** The worst harm first. */
const HARM_EXITS: ReadonlyMap<string, ExitCode> = new Map([
  ["effects", EXIT.effectsAtRisk],
  ["stalled", EXIT.stalled],
  ["failures", EXIT.failures],
  ["housekeeping", EXIT.housekeeping],
]);

/** By error code. */
const REMEDIES: ReadonlyMap<string, string> = new Map([
  ["connection_failed", "Check --address, and read the server's log."],
  ["unavailable", "Check that PostgreSQL runs and accepts writes, and read the server's log."],
  [
    "deadline_exceeded",
    "Check the load of the server and of PostgreSQL, and read the server's log.",
  ],
]);

/** `baton doctor` */
export function createCommand(): Command {
  return clientCommand(
    "doctor",
    "Checks the database, lists the work that needs a person, and says what to do. Without a server, it checks DATABASE_URL.",
  )
    .addOption(
      new Option(
        "--fail-on <harm>",
        "also fail for a risk with this harm or a worse one; the exit code says which",
      ).choices([...HARM_EXITS.keys()]),
    )
    .action(async (flags: ClientFlags & { readonly failOn?: string }) => {
      const diagnosis = await useClient(
        flags,
        (client) => client.diagnose(),
        undefined,
        ANSWER_MS_MAX,
      ).catch(withoutServer);
      await (flags.json ? writeView(diagnosis) : writeLine(diagnosisText(diagnosis)));
      if (!flags.json) notePages(diagnosis, flags.address);
      process.exitCode = exitCodeFor(diagnosis, flags.failOn);
    });
}

/** Without `failOn`, only errors fail the command: released pipelines expect to pass while a job is dead or a step is unresolved. */
function exitCodeFor({ findings }: Diagnosis, failOn: string | undefined): ExitCode {
  if (findings.some(({ severity }) => severity === "error")) return EXIT.failed;
  if (failOn === undefined) return EXIT.ok;
  for (const [harm, code] of HARM_EXITS) {
    // A finding without a harm must not pass for an all-clear. It counts as the worst harm if it is a risk, and otherwise as housekeeping.
    if (findings.some((one) => (one.harm ?? (one.kind ? "effects" : "housekeeping")) === harm))
      return code;
    if (harm === failOn) break;
  }
  return EXIT.ok;
}

/** The database may be the reason why no server runs or answers. */
async function withoutServer(error: unknown): Promise<Diagnosis> {
  const remedy = error instanceof BatonError ? REMEDIES.get(error.code) : undefined;
  if (remedy === undefined) throw error;
  const url = process.env["DATABASE_URL"] || undefined;
  const server: Finding = {
    severity: "error",
    check: "server",
    message: reasonOf(error),
    remedy: `${remedy}${url === undefined ? " To check its database from here, set DATABASE_URL." : ""}`,
  };
  if (url === undefined) return { findings: [server], risks: [], setAside: [] };
  const { examineDatabase } = await import("../examine-database.ts");
  return { findings: [server, ...(await examineDatabase(url))], risks: [], setAside: [] };
}

function notePages({ findings }: Diagnosis, address: string): void {
  const checks = findings.map(({ check }) => check);
  for (const page of new Set(checks.map(findingPage)))
    note(manualLine(page, checks.includes("server") ? undefined : address));
}

function diagnosisText({ findings, risks, setAside }: Diagnosis): string {
  const errorCount = findings.filter(({ severity }) => severity === "error").length;
  const summary =
    findings.length === 0
      ? "No problems found."
      : `${countText(errorCount, "error", "errors")}, ${countText(findings.length - errorCount, "warning", "warnings")}.`;
  const byLoop = Map.groupBy(setAside, ({ loop }) => loop);
  const texts = Array.from(
    Map.groupBy(findings, (one) => one.kind ?? one),
    ([kind, own]) => {
      const said = own.map(findingText).join("\n\n");
      const subjects = risks
        .filter((risk) => risk.kind === kind)
        .flatMap((risk) => subjectLines(risk, new Date(), said));
      return [said, ...subjects].join("\n");
    },
  );
  return [...texts, ...Array.from(byLoop, setAsideText), summary].join("\n\n");
}

function findingText({ severity, check, harm, message, remedy }: Finding): string {
  const head = paint(severity === "error" ? "red" : "yellow", printable(severity));
  return `${head} (${printable(check)}): ${[harmLabel(harm), printableBlock(message, "    ")].filter(Boolean).join(" ")}\n  ${withCommandName(printableBlock(remedy, "  "))}`;
}

function setAsideText([loop, items]: readonly [string, readonly SetAsideItem[]]): string {
  const lines = items
    .slice(0, ITEMS_SHOWN_MAX)
    .map(({ item, namespace, reason, count, lastAt, isRetried }) => {
      const facts = [
        ...(namespace === undefined ? [] : [`namespace ${namespace}`]),
        countText(count, "try", "tries"),
        ...(lastAt === undefined ? [] : [agoText(lastAt)]),
        isRetried ? "will be retried" : "given up",
      ];
      return `  ${printable(`${item} (${facts.join(", ")})`)}\n    ${printableBlock(reason, "    ")}`;
    });
  const more = items.length > ITEMS_SHOWN_MAX ? ["  … --json lists more"] : [];
  return [paint("bold", `Quarantined by ${printable(loop)}:`), ...lines, ...more].join("\n");
}
