import type { Client, RetryPlan, Run, WorkflowDefinition } from "@baton/sdk";
import { RunFailedError } from "@baton/sdk";
import { RUN_OPTIONS } from "@baton/sdk/internal";
import { Command } from "commander";

import { clientCommand, useClient, withClientOptions, type ClientFlags } from "../client.ts";
import { onlyApproval } from "../find-approval.ts";
import {
  answersOf,
  withDecisionOptions,
  withRepairCount,
  type DecisionFlags,
  type RepairCountFlags,
} from "../input/decision-options.ts";
import { readText, STDIN } from "../input/input.ts";
import { optionsOfFlags, withOptionFlags } from "../input/option-flags.ts";
import { parseDuration, parseInteger } from "../input/option-values.ts";
import { limitOption } from "../input/list-limit.ts";
import { runFilterOf, withRunFilter, type RunFilterFlags } from "../input/run-filter-options.ts";
import { hintText } from "../output/hint-text.ts";
import { parseJsonText } from "../output/json-text.ts";
import {
  endWithReader,
  note,
  writeJson,
  writeLine,
  writeView,
  writeViewLine,
} from "../output/output.ts";
import { writeRelations } from "../output/relations.ts";
import { retryPlanText } from "../output/repair-text.ts";
import { runLogLineText, runsText, runText } from "../output/run-text.ts";
import { printable } from "../output/terminal.ts";
import { watchRun } from "../output/watch-run.ts";
import { tokenCommand } from "./access/run-token.ts";
import {
  approvalsCommand,
  generationOption,
  type GenerationFlags,
  changeCommand,
  countCommand,
  historyCommand,
  stepCommand,
} from "./run-triage.ts";
import { dismissCommand } from "./run-dismiss.ts";
import { askCommand, sendCommand, stateCommand } from "./run-messages.ts";
import { moveCommand } from "./run-move.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const SHOWN_DEFAULT = 20;

/** `baton runs` */
export function createCommand(): Command {
  return new Command("runs")
    .description("Starts, inspects and manages workflow runs.")
    .addCommand(listCommand(), { isDefault: true })
    .addCommand(startCommand())
    .addCommand(statusCommand())
    .addCommand(stepCommand())
    .addCommand(watchCommand())
    .addCommand(logsCommand())
    .addCommand(countCommand())
    .addCommand(historyCommand())
    .addCommand(pauseCommand())
    .addCommand(resumeCommand())
    .addCommand(cancelCommand())
    .addCommand(deleteCommand())
    .addCommand(retryCommand())
    .addCommand(restartCommand())
    .addCommand(signalCommand())
    .addCommand(sendCommand())
    .addCommand(askCommand())
    .addCommand(stateCommand())
    .addCommand(approvalsCommand())
    .addCommand(approveCommand())
    .addCommand(approvalLinkCommand())
    .addCommand(tokenCommand())
    .addCommand(rerunCommand())
    .addCommand(skipCommand())
    .addCommand(undoCommand())
    .addCommand(dismissCommand())
    .addCommand(changeCommand())
    .addCommand(moveCommand());
}

interface ListFlags extends ClientFlags, RunFilterFlags {
  readonly limit: number;
}

function listCommand(): Command {
  return withClientOptions(
    withRunFilter(new Command("list").description("Lists runs, newest first.")).addOption(
      limitOption(SHOWN_DEFAULT),
    ),
  ).action(async (flags: ListFlags) => {
    const items = await useClient(flags, (client) =>
      Array.fromAsync(client.runs.list(runFilterOf(flags), { limit: flags.limit })),
    );
    if (flags.json) return writeJson({ items });
    const isFiltered = Object.values(runFilterOf(flags)).flat().some(Boolean);
    if (items.length === 0)
      return note(
        isFiltered
          ? "No runs match."
          : `No runs. Start one: ${hintText({ name: "runs start", operands: ["WORKFLOW"] }, flags)}`,
      );
    await writeLine(runsText(items));
  });
}

interface StartFlags extends ClientFlags {
  readonly limitKey?: string;
  readonly limitCount?: number;
  readonly whenFull?: string;
  readonly wait?: true;
  readonly waitTimeoutMs?: number;
}

function startCommand(): Command {
  const command = new Command("start")
    .description("Starts a run of a stored workflow or of a definition file.")
    .argument("<workflow>", "name of the workflow, or a YAML or JSON file with one")
    .argument("[input]", 'JSON; "-" reads it from standard input (default: null)')
    .option("--wait", "wait until the run ends and print its output")
    .option(
      "--wait-timeout-ms <duration>",
      "maximum time to wait; the run continues",
      parseDuration,
    );
  return withClientOptions(withOptionFlags(command, RUN_OPTIONS, "Run")).action(
    async (name: string, text: string | undefined, flags: StartFlags) => {
      const { limitKey, limitCount, whenFull, waitTimeoutMs: timeoutMs } = flags;
      if (limitKey === undefined && (limitCount ?? whenFull) !== undefined) {
        throw new CliError("invalid_argument", "--limit-count and --when-full need --limit-key.");
      }
      const defaults = limitKey === undefined ? {} : { limitCount: 1 };
      const options = optionsOfFlags(RUN_OPTIONS, { ...defaults, ...flags });
      const input =
        text === STDIN
          ? parseJsonText(await readText(STDIN, "the input"), "the input")
          : parseJsonText(text ?? "null", "the input");
      const workflow = /\.(ya?ml|json|[cm]?[jt]s)$/i.test(name)
        ? { definition: await definitionIn(name) }
        : name;
      await useClient(flags, async (client) => {
        const run = await client.runs.start(workflow, input, options);
        if (flags.wait) return writeJson(await run.result({ timeoutMs }));
        if (flags.json) return writeJson({ runId: run.id });
        await writeLine(run.id);
        if (process.stderr.isTTY)
          note(
            `"${hintText({ name: "runs watch", operands: [run.id] }, flags)}" shows how it is doing.`,
          );
      });
    },
  );
}

async function definitionIn(file: string): Promise<WorkflowDefinition> {
  const { readWorkflowFile, refuseProblems } = await import("../input/workflow-file.ts");
  const { workflows, problems } = await readWorkflowFile(file);
  refuseProblems(problems);
  const [definition] = workflows;
  if (definition !== undefined && workflows.length === 1) return definition;
  throw new CliError("invalid_file", `${file} must have one workflow, got ${workflows.length}.`);
}

function statusCommand(): Command {
  return clientCommand("status", "Shows a run: its steps as a graph with a timeline.")
    .argument("[run]", "id of the run (default: the latest one)")
    .addOption(generationOption())
    .action((id: string | undefined, flags: GenerationFlags) =>
      useClient(flags, async (client) => {
        const { generation } = flags;
        const run = await client.runs.get(id ?? (await latestRunId(client)), { generation });
        if (flags.json) return writeJson(run);
        await writeLine(runText(run, flags.namespace));
        await writeRelations(client, "run", run.id);
      }),
    );
}

function watchCommand(): Command {
  return clientCommand("watch", "Follows a run until it ends.")
    .argument("[run]", "id of the run (default: the latest one)")
    .action(async (id: string | undefined, flags: ClientFlags) => {
      await useClient(flags, async (client) => {
        const run = await watchRun(client, id ?? (await latestRunId(client)), flags);
        if (run.state !== "succeeded") throw new RunFailedError(run);
      });
    });
}

function logsCommand(): Command {
  return withRun("logs", "Prints the log lines of all steps of a run, oldest first.").action(
    async (id: string, flags: ClientFlags) => {
      endWithReader();
      let count = 0;
      await useClient(flags, async (client) => {
        for await (const line of client.runs.logs(id)) {
          count += 1;
          await (flags.json ? writeViewLine(line) : writeLine(runLogLineText(line)));
        }
      });
      if (count === 0 && !flags.json) note("No log lines.");
    },
  );
}

function restartCommand(): Command {
  return withRepair("restart", "Restarts a run in any state. Every step takes effect again.")
    .argument("[input]", "JSON that replaces the run's input")
    .action((run: string, text: string | undefined, flags: RepairFlags) => {
      const input = text === undefined ? undefined : parseJsonText(text, "the input");
      const options = { ...answersOf(flags), repairCount: flags.repairCount };
      return flags.dryRun
        ? showPlan("restart", flags, (client) => client.runs.planRestart(run, input, options))
        : change(run, flags, "is restarted", (client) => client.runs.restart(run, input, options));
    });
}

interface SignalFlags extends ClientFlags {
  readonly id?: string;
}

function signalCommand(): Command {
  return withRun("signal", "Sends a signal to a run. It is buffered until a step waits for it.")
    .argument("<name>", "name of the signal")
    .argument("[payload]", "JSON: the output of the step (default: null)")
    .option("--id <id>", "deduplication id: a second signal with the same id is ignored")
    .action(async (run: string, name: string, text: string | undefined, flags: SignalFlags) => {
      const payload = parseJsonText(text ?? "null", "the payload");
      const signal = { name, payload, id: flags.id };
      await change(run, flags, `has the signal ${printable(name)}`, (client) =>
        client.runs.signal(run, signal),
      );
    });
}

interface ApproveFlags extends ClientFlags {
  readonly reject?: true;
  readonly comment?: string;
  readonly execution?: number;
}

function approveCommand(): Command {
  return withRun("approve", "Approves or rejects a step that is awaiting approval.")
    .argument(
      "[step]",
      "name of the step; in an `each`, the item that has waited longest (default: the only one that waits)",
    )
    .option("--reject", "reject it: the step fails")
    .option("--comment <text>", "kept in the output of the step")
    .option(
      "--execution <n>",
      "as `runs approvals` shows it; refused if the step has made another request since",
      parseInteger(0, 2 ** 31 - 1),
    )
    .action(async (run: string, step: string | undefined, flags: ApproveFlags) => {
      const isApproved = flags.reject !== true;
      await useClient(flags, async (client) => {
        const name = step ?? (await onlyApproval(client, run));
        await client.runs.approve(run, name, {
          isApproved,
          comment: flags.comment,
          execution: flags.execution,
        });
        if (flags.json) return writeJson({ runId: run, step: name, isApproved });
        await writeLine(`Step ${printable(name)} is ${isApproved ? "approved" : "rejected"}.`);
      });
    });
}

function approvalLinkCommand(): Command {
  return withRun(
    "approval-link",
    "Prints a link to approve or reject a step. Anyone can use it, unless the step names approvers.",
  )
    .argument("[step]", "name of the step (default: the only one that waits)")
    .action(async (run: string, step: string | undefined, flags: ClientFlags) => {
      const url = await useClient(flags, async (client) =>
        client.runs.approvalLink(run, step ?? (await onlyApproval(client, run))),
      );
      await (flags.json ? writeJson({ url }) : writeLine(printable(url)));
    });
}

interface RepairFlags extends ClientFlags, DecisionFlags, RepairCountFlags {
  readonly dryRun?: true;
}

function withRepair(command: string, description: string): Command {
  return withRepairCount(withDecisionOptions(withRun(command, description))).option(
    "--dry-run",
    "show what would run, under which keys, and which steps need a decision",
  );
}

function retryCommand(): Command {
  return withRepair(
    "retry",
    "Retries a run's failed and cancelled steps and their downstream steps.",
  ).action((run: string, flags: RepairFlags) => {
    const options = { ...answersOf(flags), repairCount: flags.repairCount };
    return flags.dryRun
      ? showPlan("retry", flags, (client) => client.runs.planRetry(run, options))
      : repair("retry", run, undefined, flags, (client) => client.runs.retry(run, options));
  });
}

async function showPlan(
  command: keyof typeof REPAIR_RULES | "restart",
  flags: ClientFlags,
  read: (client: Client) => Promise<RetryPlan>,
): Promise<void> {
  const plan = await useClient(flags, read);
  await (flags.json ? writeView(plan) : writeLine(retryPlanText(plan, command)));
}

function undoCommand(): Command {
  return withRun("undo", "Compensates an unresolved step.")
    .argument("<step>", "name of the step")
    .option("--wait", "wait until the undo ends, and fail if the step is still unresolved")
    .action(
      (run: string, step: string, { wait, ...flags }: ClientFlags & { readonly wait?: true }) =>
        change(
          run,
          flags,
          `${wait ? "has undone" : "is undoing"} step ${printable(step)}`,
          async (client) => {
            await client.runs.undo(run, step);
            if (wait) await requireUndone(client, run, step);
          },
        ),
    );
}

async function requireUndone(client: Client, runId: string, step: string): Promise<void> {
  const { unresolved } = await client.runs.wait(runId);
  const left = unresolved.find((one) => one.step === step);
  if (left === undefined) return;
  const why = left.message ?? left.advice ?? "";
  const message = `Step ${printable(step)} is still unresolved (${left.reason}). ${printable(why)}`;
  throw new CliError("compensation_failed", message.trim(), { runId, step });
}

function rerunCommand(): Command {
  return withRepair("rerun", "Reruns a step and its downstream steps.")
    .argument("<step>", "name of the step")
    .argument("[input]", "JSON that replaces the step's input")
    .action((run: string, step: string, text: string | undefined, flags: RepairFlags) => {
      const input = text === undefined ? undefined : parseJsonText(text, "the input");
      const options = { ...answersOf(flags), repairCount: flags.repairCount };
      return flags.dryRun
        ? showPlan("rerun", flags, (client) => client.runs.planRerun(run, step, options))
        : repair("rerun", run, step, flags, (client) =>
            client.runs.rerun(run, step, input, options),
          );
    });
}

function skipCommand(): Command {
  return withRepair("skip", "Skips a step, as if it had succeeded without an output.")
    .argument("<step>", "name of the step")
    .action((run: string, step: string, flags: RepairFlags) => {
      const options = { ...answersOf(flags), repairCount: flags.repairCount };
      return flags.dryRun
        ? showPlan("skip", flags, (client) => client.runs.planSkip(run, step, options))
        : repair("skip", run, step, flags, (client) => client.runs.skip(run, step, options));
    });
}

const REPAIR_RULES = {
  retry: "A retry does nothing for steps that no failure or cancellation has affected.",
  rerun: "The step runs when its dependencies and its condition allow it.",
  skip: "A skip does nothing for a step that has succeeded.",
} as const;

/** The server also accepts commands that change nothing or take effect later, so the message says what the run shows. */
async function repair(
  command: keyof typeof REPAIR_RULES,
  run: string,
  step: string | undefined,
  flags: ClientFlags,
  work: (client: Client) => Promise<void>,
): Promise<void> {
  if (flags.json) return change(run, flags, command, work);
  const [before, after] = await useClient(flags, async (client) => {
    // A caller may be allowed to change runs without reading them.
    const look = () => client.runs.get(run).catch(() => undefined);
    const first = await look();
    await work(client);
    return [first, await look()];
  });
  const endedMs = before?.finishedAt?.getTime();
  if (endedMs !== undefined && endedMs === after?.finishedAt?.getTime()) {
    const ended = after.state === "cancelled" ? "been cancelled" : after.state;
    return writeLine(`Run ${printable(run)} has already ${ended}. Nothing changed.`);
  }
  const named = after?.steps.find(({ name }) => name === step);
  const ofStep = named === undefined ? "" : `; step ${printable(named.name)}: ${named.state}`;
  const state = after === undefined ? "" : ` State: ${after.state}${ofStep}.`;
  await writeLine(`Run ${printable(run)} accepted the ${command}.${state}`);
  for (const text of new Set(after?.warnings).difference(new Set(before?.warnings)))
    note(`warning: ${printable(text)}`);
  if (endedMs === undefined && after?.finishedAt === undefined && before?.pause === undefined)
    await writeLine(REPAIR_RULES[command]);
}

function resumeCommand(): Command {
  return withRun("resume", "Resumes a paused run.").action((run: string, flags: ClientFlags) =>
    change(run, flags, "is resumed", (client) => client.runs.resume(run)),
  );
}

function deleteCommand(): Command {
  return withRun("delete", "Deletes a finished run with its children and their jobs.").action(
    (run: string, flags: ClientFlags) =>
      change(run, flags, "is deleted", (client) => client.runs.delete(run)),
  );
}

interface ReasonFlags extends ClientFlags {
  readonly reason?: string;
}

function pauseCommand(): Command {
  return withRun("pause", "Pauses a run. Running steps continue.")
    .option("--reason <text>", "shown with the run")
    .action((run: string, flags: ReasonFlags) =>
      change(run, flags, "is paused", (client) => client.runs.pause(run, flags.reason)),
    );
}

function cancelCommand(): Command {
  return withRun("cancel", "Cancels a run, then runs its compensations and `finally` steps.")
    .option("--reason <text>", "shown with the run")
    .option("--force", "stop these too; steps that are not undone become unresolved")
    .action((run: string, { reason, force, ...flags }: ReasonFlags & { readonly force?: true }) =>
      change(run, flags, "is being cancelled", (client) =>
        client.runs.cancel(run, { reason, force }),
      ),
    );
}

async function change(
  run: string,
  flags: ClientFlags,
  done: string,
  work: (client: Client) => Promise<void>,
): Promise<void> {
  await useClient(flags, work);
  await (flags.json ? writeJson({ runId: run }) : writeLine(`Run ${printable(run)} ${done}.`));
}

function withRun(command: string, description: string): Command {
  return clientCommand(command, description).argument("<run>", "id of the run");
}

async function latestRunId(client: Client): Promise<Run["id"]> {
  for await (const { id } of client.runs.list({}, { limit: 1 })) return id;
  throw new CliError("run_not_found", "There are no runs yet.");
}
