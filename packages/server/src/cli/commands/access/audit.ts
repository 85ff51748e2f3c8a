import type { AuditEntry, AuditVerification } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { EXIT } from "../../exit-codes.ts";
import { limitOption } from "../../input/list-limit.ts";
import { parseInstantOrAge } from "../../input/option-values.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";

const SHOWN_DEFAULT = 50;
const SHOWN_MAX = 1_000;

/** `baton audit` */
export function createCommand(): Command {
  return new Command("audit")
    .description("Lists and verifies the audit log.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(verifyCommand());
}

interface ListFlags extends ClientFlags {
  readonly caller?: string;
  readonly operation?: string;
  readonly object?: string;
  readonly inNamespace?: string;
  readonly after?: Date;
  readonly before?: Date;
  readonly limit: number;
}

function listCommand(): Command {
  return clientCommand("list", "Lists changes and denied calls, newest first.")
    .option("--caller <name>", "only calls of this identity")
    .option("--operation <name>", "only this operation, such as queuePause")
    .option("--object <name>", "only calls on this resource name or id")
    .option("--in-namespace <name>", "only calls in this namespace (default: all)")
    .option("--after <time>", "only later calls: a time, or an age such as 2h", parseInstantOrAge)
    .option("--before <time>", "only earlier calls", parseInstantOrAge)
    .addOption(limitOption(SHOWN_DEFAULT, SHOWN_MAX))
    .action(async (flags: ListFlags) => {
      const { caller, operation, object, inNamespace: namespace, after, before, limit } = flags;
      const filter = { caller, operation, object, namespace, after, before };
      const { items, nextCursor } = await useClient(flags, (client) =>
        client.audit.list(filter, { limit }),
      );
      if (flags.json) return writeJson({ items, hasMore: nextCursor !== undefined });
      if (items.length === 0) return note("No records match.");
      await writeLine(tableText(COLUMNS, items));
      if (nextCursor !== undefined) note("There are more: set a higher --limit, or a filter.");
    });
}

function verifyCommand(): Command {
  return clientCommand(
    "verify",
    "Checks that no record was changed or removed. Exits with 1 when one was.",
  ).action(async (flags: ClientFlags) => {
    const checked = await useClient(flags, (client) => client.audit.verify());
    await (flags.json ? writeJson(checked) : writeLine(verificationText(checked)));
    if (checked.faults.length > 0) process.exitCode = EXIT.failed;
  });
}

function verificationText({ recordCount, linkCount, faults }: AuditVerification): string {
  if (faults.length === 0) return `${recordCount} records in ${linkCount} links are unchanged.`;
  const lines = faults.map(
    ({ server, at, chain, number, problem }) =>
      `Link ${number} of chain ${chain} (${server}, ${at?.toISOString() ?? "?"}) ${problem}.`,
  );
  return [`The audit log was changed in ${faults.length} places:`, ...lines].join("\n");
}

const COLUMNS: readonly Column<AuditEntry>[] = [
  { head: "TIME", cell: ({ at }) => at },
  { head: "CALLER", cell: ({ caller }) => caller ?? "unknown" },
  { head: "FROM", cell: ({ address }) => address ?? "" },
  { head: "NAMESPACE", cell: ({ namespace }) => namespace ?? "" },
  { head: "OPERATION", cell: ({ operation }) => operation },
  {
    head: "RESULT",
    cell: ({ result, count }) => (count > 1 ? `${result} ×${count}` : result),
    style: ({ result }) => (result === "ok" ? "green" : "red"),
  },
  { head: "OBJECT", cell: ({ object }) => object ?? "", isElastic: true },
];
