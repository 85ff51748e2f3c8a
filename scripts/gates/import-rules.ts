/** Which files may import which. Lint enforces this table (import-plugin.ts), and `npm run docs` copies it to ARCHITECTURE.md. */

/**
 * Every rule that applies to a file must allow each of its imports. Paths are globs below `packages/server/src`, and a folder
 * stands for all files in it. Tests are exempt.
 */
export interface ImportRule {
  readonly files: readonly string[];
  /** Files that the rule does not apply to. */
  readonly except?: readonly string[];
  /** Of the server's files, only these. */
  readonly only?: readonly string[];
  /** Files or packages. */
  readonly never?: readonly string[];
  /** Of packages, only these. */
  readonly packages?: readonly string[];
  readonly allowsTypes?: true;
  readonly why: string;
}

const CORE = ["base", "db", "engine"];
const MODULES = [...CORE, "schedules", "workflows", "notifications", "access", "values"];
const OPERATIONS = ["**/operations", "*/{module,context}.ts"];
const MEET = "capabilities meet through interfaces of the engine";

export const IMPORT_RULES: readonly ImportRule[] = [
  { files: ["base"], only: ["base", "../package.json"], why: "everything builds on it" },
  { files: ["db"], only: ["base", "db"], why: "it knows no resource" },
  { files: ["engine"], only: CORE, why: "it runs without the capabilities" },
  { files: ["schedules"], only: [...CORE, "schedules"], why: MEET },
  { files: ["workflows"], only: [...CORE, "workflows"], why: MEET },
  { files: ["values"], only: [...CORE, "values"], why: MEET },
  { files: ["access"], only: [...CORE, "access"], why: MEET },
  {
    files: ["notifications"],
    only: [...CORE, "notifications", "schedules/domain"],
    why: `${MEET}; quiet hours are schedule rules`,
  },
  {
    files: ["webhooks"],
    only: [...CORE, "webhooks", "workflows/**/{domain,store}"],
    why: "it finds runs, and changes them through the pipeline",
  },
  {
    files: ["app-events"],
    only: [...CORE, "app-events", "workflows"],
    why: "it starts, cancels and signals runs in the transaction of an event",
  },
  {
    files: ["streams"],
    only: [...CORE, "streams", "workflows/**/domain"],
    why: "it names the steps that write",
  },
  {
    files: ["outbox"],
    only: [...CORE, "outbox", "access/module.ts", "app", "requests"],
    why: "it reads entries as the requests that a relay would send, and passes them through the pipeline",
  },
  {
    files: ["requests"],
    only: ["requests", "base", "**/domain"],
    why: "both the APIs and the outbox read requests with it",
  },
  {
    files: ["settings"],
    only: [...CORE, "settings", "config", "access"],
    why: "it stores the shared settings, and audits their changes",
  },
  {
    files: ["homes"],
    only: [...CORE, "homes"],
    why: "the entrance asks it, and no capability does",
  },
  { files: ["manual"], only: ["manual"], why: "the build of the site uses it too" },
  {
    files: ["config"],
    only: [...MODULES, "homes/domain", "config"],
    why: "it only reads settings",
  },
  {
    files: ["app"],
    only: [...MODULES, "app-events", "webhooks", "streams", "homes", "config", "app"],
    why: "it knows no API",
  },
  {
    files: ["api", "plugins", "kafka", "telemetry"],
    never: ["compat", "main.ts", "startup", "cli"],
    why: "the server compiles without the compatibility APIs",
  },
  { files: ["api", "plugins", "telemetry"], never: ["kafka"], why: "main.ts connects them" },
  {
    files: ["api", "kafka", "compat"],
    never: ["telemetry", "plugins"],
    why: "main.ts connects them",
  },
  { files: ["compat"], never: ["main.ts", "startup", "cli"], why: "main.ts mounts it" },
  { files: ["startup"], never: ["compat", "main.ts", "cli"], why: "main.ts runs these steps" },
  {
    files: ["embed"],
    only: ["base", "db", "config", "embed"],
    why: "applications and forwarding replicas do not load the server",
  },
  { files: ["main.ts"], never: ["cli"], why: "the CLI starts the server" },
  {
    files: ["cli"],
    only: [
      ...["cli", "main.ts", "base", "config", "telemetry/tracing.ts", "api/ports.ts"],
      ...[
        "plugins/start-plugins.ts",
        "startup/{server-plugins,share-settings}.ts",
        "local-cluster",
        "proxy",
        "manual",
        "embed",
      ],
      ...[
        "db/{check-database,connection-string,db,errors,migrate,plain-pool}.ts",
        "db/{application,embedded,login}",
        "{schedules,workflows}/**/domain",
      ],
    ],
    why: "it is a client of the SDK, which also starts servers and checks files",
  },
  {
    files: ["local-cluster"],
    only: ["local-cluster", "base", "db/embedded", "proxy", "api/ports.ts"],
    why: "both the CLI and the torture test start clusters",
  },
  {
    files: ["proxy"],
    only: ["proxy", "base", "workflows/**/domain"],
    why: "it only writes the configuration of a proxy",
  },
  {
    files: ["internal.ts"],
    only: ["base", "db/embedded", "local-cluster", "cli/{exit-codes,output/output}.ts"],
    allowsTypes: true,
    why: "the torture tests a local cluster from outside, and its models share no logic with the server",
  },
  {
    files: ["**"],
    except: ["cli/commands/torture.ts"],
    never: ["@baton/torture", "../../torture"],
    why: "only its command runs it",
  },
  {
    files: ["**/domain"],
    only: ["base", "**/domain"],
    packages: [
      "node:{assert/strict,buffer,crypto,util}",
      "@baton/sdk/{internal,time}",
      "typebox",
      "zod",
      "cronstrue",
    ],
    why: "decisions have no I/O",
  },
  {
    files: ["compat/conductor/legacy"],
    only: ["base", "**/domain", "compat/conductor/{domain,legacy}"],
    why: "decisions have no I/O",
  },
  {
    files: ["**"],
    except: ["compat/conductor/{legacy,translations.ts}"],
    never: ["compat/conductor/legacy"],
    why: "it only serves executions that 0.1 has started",
  },
  {
    files: ["**"],
    except: ["workflows/**/deciders"],
    never: ["workflows/**/deciders/{graph,function,interpreter}-*.ts"],
    why: "choose-decider.ts says which decider a run has",
  },
  {
    files: ["**/store"],
    only: ["base", "db", "**/domain", "**/store"],
    packages: ["node:*", "node:*/*", "pg", "@baton/sdk/internal"],
    why: "statements decide nothing",
  },
  {
    files: ["**/transactions"],
    only: ["base", "db", "**/domain", "**/store", "**/transactions"],
    packages: ["node:*", "node:*/*"],
    why: "dispatch and operations call them",
  },
  { files: ["**/dispatch"], never: OPERATIONS, why: "operations call it" },
  {
    files: ["notifications/channels"],
    only: ["base", "**/domain", "notifications/channels"],
    why: "they only send",
  },
  {
    files: ["api", "compat"],
    never: ["db", "**/store", "**/transactions"],
    why: "APIs call operations",
  },
  {
    files: ["api", "compat", "plugins", "kafka"],
    never: OPERATIONS,
    allowsTypes: true,
    why: "calls must pass the pipeline",
  },
  {
    files: ["**"],
    except: ["db", "**/store"],
    never: ["db/sql.ts", "pg"],
    allowsTypes: true,
    why: "SQL is in stores",
  },
  {
    files: ["**"],
    except: ["engine/outcomes/transactions/end-jobs.ts"],
    never: ["engine/outcomes/store/job-finish.ts"],
    allowsTypes: true,
    why: "owners must react when their jobs end",
  },
  {
    files: ["**"],
    except: ["engine/submit/dispatch/{start-jobs,submit}.ts"],
    never: ["engine/submit/transactions/admit-jobs.ts"],
    allowsTypes: true,
    why: "every source hands its jobs to start-jobs.ts",
  },
  {
    files: ["**"],
    except: ["engine/submit/transactions/insert-jobs.ts"],
    never: ["engine/submit/store/job-insert.ts"],
    allowsTypes: true,
    why: "a job that passes no admission has no keys, limits or order",
  },
];
