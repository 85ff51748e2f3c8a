/** All commands, put together. */
import { Command } from "commander";

import { VERSION } from "../base/version.ts";
import { EXIT_MEANINGS } from "./exit-codes.ts";
import { groupItems } from "./help-groups.ts";
import { ENV_FILE_OPTION } from "./input/env-file.ts";
import { acceptTypedOptions } from "./input/typed-options.ts";
import { forTerminal, paint } from "./output/terminal.ts";

interface CommandModule {
  readonly createCommand: () => Command;
}

type Commands = Readonly<Record<string, () => Promise<CommandModule>>>;

/** In the order of the help, a line for each group. Each is loaded only when it is needed: a client command needs no server. */
const GROUPS: Readonly<Record<string, Commands>> = {
  Project: {
    init: () => import("./commands/init.ts"),
    dev: () => import("./commands/dev.ts"),
    import: () => import("./commands/import.ts"),
    standalone: () => import("./commands/standalone.ts"),
    mcp: () => import("./commands/mcp.ts"),
    completion: () => import("./commands/completion.ts"),
  },
  Jobs: {
    jobs: () => import("./commands/jobs/jobs.ts"),
    submit: () => import("./commands/jobs/submit.ts"),
    status: () => import("./commands/jobs/status.ts"),
    list: () => import("./commands/jobs/list.ts"),
    watch: () => import("./commands/jobs/watch.ts"),
    logs: () => import("./commands/jobs/logs.ts"),
    cancel: () => import("./commands/jobs/cancel.ts"),
    dlq: () => import("./commands/jobs/dlq.ts"),
    "bulk-changes": () => import("./commands/jobs/bulk-changes.ts"),
  },
  Workflows: {
    workflows: () => import("./commands/workflows.ts"),
    runs: () => import("./commands/runs.ts"),
    streams: () => import("./commands/streams.ts"),
  },
  Schedules: {
    schedules: () => import("./commands/schedules.ts"),
    calendars: () => import("./commands/calendars.ts"),
  },
  Events: {
    emit: () => import("./commands/app-events/emit.ts"),
    "app-events": () => import("./commands/app-events/app-events.ts"),
    webhooks: () => import("./commands/webhooks.ts"),
    outbox: () => import("./commands/jobs/outbox.ts"),
  },
  Queues: {
    queues: () => import("./commands/jobs/queues.ts"),
    tasks: () => import("./commands/jobs/tasks.ts"),
    limits: () => import("./commands/jobs/limits.ts"),
    pause: () => import("./commands/jobs/pause.ts"),
    resume: () => import("./commands/jobs/resume.ts"),
    pauses: () => import("./commands/jobs/pauses.ts"),
  },
  Diagnosis: {
    doctor: () => import("./commands/doctor.ts"),
    explain: () => import("./commands/jobs/explain.ts"),
    search: () => import("./commands/search.ts"),
  },
  Alerts: {
    channels: () => import("./commands/channels.ts"),
    risks: () => import("./commands/risks.ts"),
    undelivered: () => import("./commands/undelivered.ts"),
  },
  Workers: {
    worker: () => import("./commands/worker.ts"),
    workers: () => import("./commands/jobs/workers.ts"),
    deployments: () => import("./commands/deployments/deployments.ts"),
  },
  Servers: {
    server: () => import("./commands/server.ts"),
    servers: () => import("./commands/servers.ts"),
    cluster: () => import("./commands/cluster.ts"),
    homes: () => import("./commands/homes.ts"),
    migrate: () => import("./commands/migrate.ts"),
    config: () => import("./commands/config.ts"),
    plugins: () => import("./commands/plugins.ts"),
    embed: () => import("./commands/embed.ts"),
  },
  Access: {
    login: () => import("./commands/access/login.ts"),
    keys: () => import("./commands/access/keys.ts"),
    sessions: () => import("./commands/access/sessions.ts"),
    tokens: () => import("./commands/access/tokens.ts"),
    roles: () => import("./commands/access/roles.ts"),
    secrets: () => import("./commands/access/secrets.ts"),
    certs: () => import("./commands/access/certs.ts"),
    audit: () => import("./commands/access/audit.ts"),
  },
  Tenants: {
    namespaces: () => import("./commands/access/namespaces.ts"),
    quota: () => import("./commands/access/quota.ts"),
    erase: () => import("./commands/erase.ts"),
  },
  Tests: {
    "test-server": () => import("./commands/test-server.ts"),
    torture: () => import("./commands/torture.ts"),
  },
};

export const COMMAND_NAMES: readonly string[] = Object.values(GROUPS).flatMap(Object.keys);

/**
 * Makes the program.
 *
 * @param argv arguments after the program's name. When they begin with a command that needs no other, only that one is
 *   loaded
 */
export async function createProgram(argv: readonly string[]): Promise<Command> {
  const program = new Command("baton")
    .description("Baton: a distributed job scheduler and workflow orchestrator.")
    .version(VERSION, "-V, --version", "print the version")
    .option(`${ENV_FILE_OPTION} <file>`, "set the variables of a .env file; for every command")
    .helpOption("-h, --help", "print help")
    .exitOverride()
    .configureOutput({ outputError: () => undefined })
    .configureHelp({
      groupItems,
      styleTitle: (text) => forTerminal(paint("bold", text)),
      styleSubcommandTerm: (text) => forTerminal(paint("cyan", text)),
      styleOptionTerm: (text) => forTerminal(paint("cyan", text)),
    });
  const isAlone = argv[0] !== "completion" && COMMAND_NAMES.includes(argv[0] ?? "");
  for (const [group, commands] of Object.entries(GROUPS))
    for (const [name, load] of Object.entries(commands)) {
      if (isAlone && argv[0] !== name) continue;
      const command = (await load()).createCommand().helpGroup(`${group}:`);
      inherit(command, program);
      program.addCommand(command);
    }
  // After the commands, which would inherit it.
  if (argv[0] === "help") program.addHelpText("after", () => `\n${exitCodesText()}`);
  else program.configureHelp({ formatHelp: shortHelp });
  const help = new Command("help").argument("[command]").description("Prints help for a command.");
  return program.addHelpCommand(help.helpOption(false).helpGroup("Project:"));
}

/** Fits a screen of 24 × 80. */
function shortHelp(program: Command): string {
  const groups = Object.entries(GROUPS).map(
    ([group, commands]) =>
      `${paint("bold", group.padEnd(11))}${paint("cyan", Object.keys(commands).join(", "))}`,
  );
  return forTerminal(
    [
      `Usage: baton [--version] [${ENV_FILE_OPTION} <file>] <command>`,
      program.description(),
      groups.join("\n"),
      '"baton <command> --help" explains a command.\n"baton help" describes them all, and lists the exit codes.\n',
    ].join("\n\n"),
  );
}

/** Commander does so itself only for commands that are made by `program.command()`. */
function inherit(command: Command, from: Command): void {
  command.copyInheritedSettings(from).helpOption("-h, --help", "print help").helpCommand(false);
  acceptTypedOptions(command);
  for (const child of command.commands) inherit(child, command);
}

function exitCodesText(): string {
  const lines = EXIT_MEANINGS.map(([code, meaning]) => `  ${String(code).padEnd(4)}${meaning}`);
  return [forTerminal(paint("bold", "Exit codes:")), ...lines].join("\n");
}
