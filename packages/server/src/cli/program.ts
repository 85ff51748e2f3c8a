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

/** The group "Run" of the help. */
const RUN_COMMANDS: Commands = {
  init: () => import("./commands/init.ts"),
  dev: () => import("./commands/dev.ts"),
  server: () => import("./commands/server.ts"),
  worker: () => import("./commands/worker.ts"),
  cluster: () => import("./commands/cluster.ts"),
  doctor: () => import("./commands/doctor.ts"),
  torture: () => import("./commands/torture.ts"),
  "test-server": () => import("./commands/test-server.ts"),
  embed: () => import("./commands/embed.ts"),
  migrate: () => import("./commands/migrate.ts"),
  config: () => import("./commands/config.ts"),
  plugins: () => import("./commands/plugins.ts"),
  certs: () => import("./commands/access/certs.ts"),
};

/** In the order of the help. Each is loaded only when it is needed: a client command needs no server. */
const COMMANDS: Commands = {
  ...RUN_COMMANDS,
  submit: () => import("./commands/jobs/submit.ts"),
  status: () => import("./commands/jobs/status.ts"),
  list: () => import("./commands/jobs/list.ts"),
  search: () => import("./commands/search.ts"),
  watch: () => import("./commands/jobs/watch.ts"),
  logs: () => import("./commands/jobs/logs.ts"),
  cancel: () => import("./commands/jobs/cancel.ts"),
  dlq: () => import("./commands/jobs/dlq.ts"),
  "bulk-changes": () => import("./commands/jobs/bulk-changes.ts"),
  outbox: () => import("./commands/jobs/outbox.ts"),
  schedules: () => import("./commands/schedules.ts"),
  channels: () => import("./commands/channels.ts"),
  undelivered: () => import("./commands/undelivered.ts"),
  calendars: () => import("./commands/calendars.ts"),
  workflows: () => import("./commands/workflows.ts"),
  runs: () => import("./commands/runs.ts"),
  streams: () => import("./commands/streams.ts"),
  webhooks: () => import("./commands/webhooks.ts"),
  emit: () => import("./commands/app-events/emit.ts"),
  "app-events": () => import("./commands/app-events/app-events.ts"),
  explain: () => import("./commands/jobs/explain.ts"),
  pause: () => import("./commands/jobs/pause.ts"),
  resume: () => import("./commands/jobs/resume.ts"),
  holds: () => import("./commands/jobs/holds.ts"),
  import: () => import("./commands/import.ts"),
  queues: () => import("./commands/jobs/queues.ts"),
  tasks: () => import("./commands/jobs/tasks.ts"),
  workers: () => import("./commands/jobs/workers.ts"),
  deployments: () => import("./commands/deployments/deployments.ts"),
  servers: () => import("./commands/servers.ts"),
  limits: () => import("./commands/jobs/limits.ts"),
  secrets: () => import("./commands/access/secrets.ts"),
  namespaces: () => import("./commands/access/namespaces.ts"),
  quota: () => import("./commands/access/quota.ts"),
  login: () => import("./commands/access/login.ts"),
  keys: () => import("./commands/access/keys.ts"),
  tokens: () => import("./commands/access/tokens.ts"),
  audit: () => import("./commands/access/audit.ts"),
  roles: () => import("./commands/access/roles.ts"),
  mcp: () => import("./commands/mcp.ts"),
  completion: () => import("./commands/completion.ts"),
};

export const COMMAND_NAMES: readonly string[] = Object.keys(COMMANDS);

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
    })
    .addHelpText("after", () => `\n${exitCodesText()}`);
  const isAlone = argv[0] !== "completion" && Object.hasOwn(COMMANDS, argv[0] ?? "");
  for (const [name, load] of Object.entries(COMMANDS)) {
    if (isAlone && argv[0] !== name) continue;
    const { createCommand } = await load();
    const command = createCommand();
    command.helpGroup(name in RUN_COMMANDS ? "Run:" : name === "completion" ? "Other:" : "Use:");
    inherit(command, program);
    program.addCommand(command);
  }
  const help = new Command("help").argument("[command]").description("Prints help for a command.");
  return program.addHelpCommand(help.helpOption(false).helpGroup("Other:"));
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
