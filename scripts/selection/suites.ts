/** The slow test files by what they test. `--since` runs a suite when one of its inputs has changed. */

interface Suite {
  readonly name: string;
  /** Globs of its test files. These, and the test helpers that only suites import, are inputs too. */
  readonly tests: readonly string[];
  /** Globs of the modules that it tests; `node_modules/pg` stands for the locked version of `pg`. */
  readonly inputs: readonly string[];
}

const SERVER = "packages/server/src";
const SERVER_TESTS = "packages/server/test";
const TORTURE = "packages/torture/src";
const SDK = "packages/sdk/src";
const MIGRATIONS = "packages/server/migrations/*";
/** How Baton is built. */
const PACKAGING = [
  "packages/*/tsconfig.build.json",
  "scripts/build/{dashboard,embedded-bundle,notices,root-package,vendor}.ts",
  "{scripts/site/ensure-site.ts,site/package*.json}",
  "scripts/{build.ts,baton.mjs,pack-manifest.mjs,prepare-*.mjs}",
];

/** Inputs of every suite: the version of Node. */
export const COMMON_INPUTS = [".nvmrc"];

export const SUITES: readonly Suite[] = [
  {
    name: "install",
    tests: ["test/install/*.slow.test.ts"],
    inputs: [
      ...PACKAGING,
      "scripts/build/{entries,light-package,manifests}.ts",
      "packages/{sdk/src/plugins/left-out-libraries,tasks/src/require-library}.ts",
      `${SERVER}/startup/server-plugins.ts`,
      "package.json",
      "{packages,scripts/bundled}/*/package.json",
      "scripts/{release.ts,working-copy.ts,release/**,launch.mjs,launch/*.mjs}",
      "examples/baton-plugin-ntfy/**",
      `${SERVER}/embed/application/{find-program,hold-server}.ts`,
      "packages/sdk/src/worker/resolver-options.ts",
      "docs/{embedding,testing}.md",
      `${SERVER}/{index.ts,testing.ts,cli/baton.ts,db/embedded/binaries.ts}`,
      `${SERVER}/{cli/run/compile-cache,base/node/*}.ts`,
      "packages/tasks/src/{import-file,find-tsconfig,is-native-module}.ts",
    ],
  },
  {
    name: "engine",
    tests: [
      `${SERVER_TESTS}/{combinations,engine}/*.slow.test.ts`,
      "test/troubled-workers.slow.test.ts",
    ],
    inputs: [`${SERVER}/{base,db,engine}/**`, MIGRATIONS, `${SDK}/{worker,transport}/**`],
  },
  {
    name: "fault injection",
    tests: [
      "test/torture/{clock-step,database-faults,distant-database,idle-worker,late-connection,leases}.slow.test.ts",
      "test/torture/{operators,rolling,scheduling-policies,slowness,stale-lease,stalls,streams,two-servers,vanished-host}.slow.test.ts",
      `${TORTURE}/laws/*.slow.test.ts`,
    ],
    inputs: [
      `${SERVER}/{app-events,db,engine,api/grpc,requests}/**`,
      `${TORTURE}/**`,
      `${SDK}/{worker,transport}/**`,
    ],
  },
  {
    name: "deployments",
    tests: [`{${SERVER_TESTS},test}/deployments/*.slow.test.ts`],
    inputs: [
      `${SERVER}/{engine/deployments/**,**/operations/*-{part,section}.ts,app-events/**,schedules/**}`,
      `${SDK}/worker/declare/manifest.ts`,
      "python/src/batonq/worker/{registration,settings}.py",
      "test/deployments/*.py",
    ],
  },
  {
    name: "installations",
    tests: [`${SERVER_TESTS}/homes/*.slow.test.ts`],
    inputs: [
      `${SERVER}/{homes,proxy,local-cluster,cli/cluster}/**`,
      `${TORTURE}/installations/**`,
      `${SERVER}/app/entrance.ts`,
      "python/src/batonq/tunnel.py",
    ],
  },
  {
    name: "risks",
    tests: [`${SERVER_TESTS}/risks/*.slow.test.ts`],
    inputs: [
      `${SERVER}/{**/*risk*.ts,engine/**,cli/commands/**,base/shell/command-line.ts,app/*/explanation*.ts}`,
    ],
  },
  {
    name: "database",
    tests: [`${SERVER}/db/*.slow.test.ts`, "scripts/schema-dump.slow.test.ts"],
    inputs: [
      `${SERVER}/{db/**,startup/start-database.ts}`,
      MIGRATIONS,
      "scripts/{schema-dump.ts,schema/**}",
      "node_modules/pg*",
    ],
  },
  {
    name: "read replica",
    tests: [`${SERVER_TESTS}/replica/*.slow.test.ts`],
    inputs: [
      `${SERVER}/{db/**,app/{display,pipeline}.ts,startup/start-database.ts}`,
      `${SERVER}/{api,compat,*/operations}/**`,
    ],
  },
  {
    name: "embedding",
    tests: ["test/embed/*.slow.test.ts"],
    inputs: [
      `${SERVER}/{embed,outbox,startup}/**`,
      `${SERVER}/{index.ts,main.ts,cli/run/run-embedded.ts}`,
      `${SERVER}/db/{connection-budget,server-pools}.ts`,
      "{python/src/batonq/{dashboard,embed,link},test/embed}/*.py",
    ],
  },
  {
    name: "schedules",
    tests: [
      "test/torture/{schedules,clock-changes}.slow.test.ts",
      `${SERVER_TESTS}/schedules/*.slow.test.ts`,
    ],
    inputs: [`${SERVER}/schedules/**`, `${SDK}/schedules/**`],
  },
  {
    name: "workflows and functions",
    tests: [
      `${SERVER_TESTS}/functions/*.slow.test.ts`,
      "test/torture/workflows.slow.test.ts",
      "test/repairs/*.slow.test.ts",
    ],
    inputs: [
      `${SERVER}/{workflows,app}/**`,
      `${TORTURE}/**`,
      `${SDK}/{functions,workflows}/**`,
      "examples/workflows/**",
    ],
  },
  {
    name: "outbox",
    tests: [`${SERVER_TESTS}/outbox/*.slow.test.ts`],
    inputs: [
      `${SDK}/{outbox/**,functions/step-transaction.ts}`,
      `${SERVER}/{cli/commands/jobs/outbox,engine/jobs/store/receipt}.ts`,
      `${SERVER}/outbox/**`,
    ],
  },
  {
    name: "memory",
    tests: ["test/memory/*.slow.test.ts"],
    inputs: [
      `${SERVER}/{app-events,base,kafka,outbox,plugins,api/values,compat/conductor/events}/**`,
      `${SDK}/{base,chat,functions,outbox,values}/**`,
      "test/memory/**",
    ],
  },
  {
    name: "APIs and proxies",
    tests: [
      `${SERVER}/api/**/*.slow.test.ts`,
      `${SERVER_TESTS}/{text/*,long-lived-client}.slow.test.ts`,
      "test/{haproxy,nginx,trusted-proxies}.slow.test.ts",
      "test/network/*.slow.test.ts",
    ],
    inputs: [
      `${SERVER}/{api,base,proxy}/**`,
      "python/src/batonq/{endpoint,gateway,network,rpc,tunnel}.py",
      `${SDK}/{*.ts,base/**,transport/**}`,
      "proto/**",
      "node_modules/{fastify,@grpc/*}",
    ],
  },
  {
    name: "telemetry",
    tests: ["test/{monitoring,grafana}.slow.test.ts"],
    inputs: [
      `${SERVER}/telemetry/**`,
      "deploy/{grafana,prometheus}/**",
      "node_modules/@opentelemetry/*",
    ],
  },
  {
    name: "command line",
    tests: [
      `${SERVER}/{cli/**/*,local-cluster/*,testing}.slow.test.ts`,
      `${SERVER_TESTS}/{container,system-worker}.slow.test.ts`,
      "scripts/contracts/*.slow.test.ts",
    ],
    inputs: [
      `${SERVER}/{cli,local-cluster,proxy,config,startup}/**`,
      `${SERVER}/{internal,main,testing}.ts`,
      `${TORTURE}/run-torture.ts`,
      `${SERVER}/manual/**`,
      "node_modules/{commander,@modelcontextprotocol/*}",
    ],
  },
  {
    name: "compatibility APIs",
    tests: ["test/compat/conductor/differential/*.slow.test.ts"],
    inputs: [`${SERVER}/compat/**`],
  },
  {
    name: "older releases",
    tests: ["test/upgrade/*.slow.test.ts"],
    inputs: [
      `{${SDK}/{ai,chat,functions},${SERVER}/{compat,values,workflows}}/**`,
      MIGRATIONS,
      "proto/**",
      `${SERVER}/{db/**,api/grpc/**,requests/**,**/store/**,startup/**}`,
      "scripts/revisions.ts",
    ],
  },
  {
    name: "Python",
    tests: ["test/python/*.slow.test.ts", "test/torture/python-worker.slow.test.ts"],
    inputs: [
      "python/**",
      "pyproject.toml",
      "{examples,test}/python*/**",
      "test/torture/worker.py",
      "examples/django/**",
      `${SERVER}/embed/*.ts`,
      "proto/**",
      `${SERVER}/api/rest/**`,
    ],
  },
  {
    name: "Go",
    tests: ["test/go/*.slow.test.ts", "test/torture/go-worker.slow.test.ts"],
    inputs: ["go/**", "docs/go.md"],
  },
  {
    name: "Python wheels",
    tests: ["test/python/wheels/*.slow.test.ts"],
    inputs: [
      ...PACKAGING,
      "{pyproject.toml,python/wheels/**,docs/embedding.md}",
      "packages/{sdk,tasks,server,torture}/package.json",
      "packages/tasks/src/require-library.ts",
      "test/python/wheels/build-from-git.ts",
    ],
  },
  {
    name: "release",
    tests: ["test/install/release/*.slow.test.ts"],
    inputs: [
      "scripts/{release.ts,notices.ts,release/**,build/**}",
      "{pyproject.toml,python/wheels/**,deploy/Dockerfile*,test/install/release/**}",
      "node_modules/{sharp,@duckdb/node-api,@embedded-postgres/*}",
    ],
  },
  {
    name: "conformance of SDKs",
    tests: ["test/conformance/*.slow.test.ts"],
    inputs: [
      "test/conformance/**",
      "go/**",
      "python/src/**",
      `${SDK}/{functions,worker}/**`,
      "proto/**",
      `${SERVER}/workflows/functions/domain/**`,
    ],
  },
  {
    name: "quick starts",
    tests: ["test/quick-starts/*.slow.test.ts"],
    inputs: [
      "{Makefile,compose.yaml,config/*.yaml}",
      "scripts/{client,client.ts,master-client/**,start-*,stop-cluster,launch.mjs}",
      `${SERVER}/{config/**,cli/cluster/**,local-cluster/**,api/http/openapi.ts,compat/conductor/routes/schedul*.ts}`,
      "packages/tasks/src/{image-processing,test-data}.ts",
    ],
  },
  {
    name: "launcher and demo",
    tests: ["scripts/{launch,demo}.slow.test.ts"],
    inputs: ["scripts/{launch.mjs,launch/**,baton.mjs,demo.ts,demo/**}", "examples/data/**"],
  },
  {
    name: "image",
    tests: ["test/deploy/{image,manifests}.slow.test.ts"],
    inputs: [
      ...PACKAGING,
      "deploy/{Dockerfile*,compose*.yaml,helm/**,patroni/**,systemd/**}",
      "docs/{deploying,containers}.md",
      `${SERVER}/api/http/health.ts`,
    ],
  },
  {
    name: "Kubernetes node",
    tests: ["test/deploy/cluster/*.slow.test.ts"],
    inputs: [
      "deploy/{Dockerfile*,helm/**}",
      "packages/tasks/src/container/kubernetes/**",
      "test/deploy/cluster/**",
    ],
  },
  {
    name: "containers",
    tests: ["test/containers/*.test.ts"],
    inputs: [
      "packages/tasks/src/{container.ts,container/**}",
      "test/containers/**",
      "node_modules/{dockerode,tar-stream,@kubernetes/client-node}",
      "docs/containers.md",
    ],
  },
  {
    name: "Kafka",
    tests: [`${SERVER_TESTS}/{kafka,kafka-requests}.slow.test.ts`],
    inputs: [
      `${SERVER}/{kafka/**,compat/platform/**,compat/conductor/kafka-events.ts}`,
      `${SERVER}/plugins/{source-calls,job-of-body,event-feed,event-queues}.ts`,
      "node_modules/@platformatic/kafka",
    ],
  },
  {
    name: "RabbitMQ and NATS",
    tests: [`${SERVER_TESTS}/compat/event-queues.slow.test.ts`],
    inputs: [
      `${SERVER}/plugins/{brokers/**,source-calls.ts,job-of-body.ts,event-queues.ts}`,
      `${SERVER}/compat/conductor/{events/**,event-worker.ts,routes/events.ts}`,
      "node_modules/{amqplib,@nats-io/*}",
    ],
  },
  {
    name: "S3",
    tests: [`${SERVER_TESTS}/values/s3.slow.test.ts`],
    inputs: [`${SERVER}/{values/**,config/value-settings.ts}`, "node_modules/@aws-sdk/client-s3"],
  },
  {
    name: "values, streams and search",
    tests: [`${SERVER_TESTS}/{streams/*,triage/*,values/{copies,transfers,values}}.slow.test.ts`],
    inputs: [`{${SERVER},${SDK}}/{streams,values}/**`, `${SERVER}/app/*/search*.ts`],
  },
  {
    name: "namespaces",
    tests: [`${SERVER_TESTS}/access/isolation.slow.test.ts`],
    inputs: [`${SERVER}/{api,app,compat,**/operations,**/store}/**`],
  },
  {
    name: "test runner",
    tests: ["scripts/test.slow.test.ts"],
    inputs: ["scripts/{test,test-*,skips}.ts"],
  },
  {
    name: "example photo library",
    tests: ["test/photo-library/*.slow.test.ts"],
    inputs: ["{examples,test}/photo-library/**", `${SERVER}/embed/**`],
  },
  {
    name: "Keycloak",
    tests: [`${SERVER_TESTS}/access/keycloak.slow.test.ts`],
    inputs: [
      `${SERVER}/access/**`,
      `${SERVER}/api/{rest/sessions,http/session-cookie,http/enter}.ts`,
      `${SERVER}/cli/commands/access/login.ts`,
      "node_modules/{jose,openid-client}",
    ],
  },
  {
    name: "Conductor's SDKs for Java and Python",
    tests: ["test/compat/conductor/{java,python}-sdk.slow.test.ts"],
    inputs: [`${SERVER}/compat/conductor/**`, "test/compat/conductor/*", "docs/conductor.md"],
  },
  {
    name: "browser",
    tests: ["packages/dashboard/test/*.slow.test.ts"],
    inputs: [
      "packages/dashboard/**",
      "packages/sdk/src/{portable,web,chat}/**",
      "packages/sdk/src/{browser,react}.ts",
      "packages/sdk/src/values/opaque.ts",
      `${SERVER}/api/{rest,http}/**`,
      "scripts/build/dashboard.ts",
      "node_modules/{react*,@tanstack/*,@codemirror/*,vite,playwright-core}",
    ],
  },
  {
    name: "manual",
    tests: ["test/manual/*.slow.test.ts"],
    inputs: [
      "{docs,site,site/.vitepress,scripts/site}/**",
      `${SERVER}/{manual/**,api/http/manual.ts}`,
      "node_modules/{minisearch,stemmer}",
    ],
  },
  {
    name: "Prisma and Drizzle",
    tests: ["test/frameworks/migrations.slow.test.ts"],
    inputs: ["packages/server/migrations/*", "packages/sdk/src/outbox/schema.ts"],
  },
  {
    name: "Next.js and NestJS",
    tests: ["test/frameworks/examples.slow.test.ts"],
    inputs: [
      "examples/{nestjs,nextjs}/**",
      "scripts/build/embedded-bundle.ts",
      `${SERVER}/{embed/**,cli/commands/standalone.ts}`,
    ],
  },
  {
    name: "example shop",
    tests: ["test/orders/*.slow.test.ts"],
    inputs: [
      "{examples,test}/orders/**",
      `${SERVER}/{app-events,engine/{batches,limits,ordering}/store}/**`,
    ],
  },
  {
    name: "migration guide",
    tests: ["test/moving/*.slow.test.ts"],
    inputs: [
      "{docs/moving.md,test/moving/**}",
      `${SERVER}/engine/{changes,failure-hooks,limits,submit}/**`,
      `${SDK}/jobs/**`,
      "python/src/batonq/{tasks,failure_hook}.py",
    ],
  },
  {
    name: "example agent",
    tests: ["test/agent/*.slow.test.ts"],
    inputs: [
      "{examples,test}/agent/**",
      "packages/sdk/src/**",
      `${SERVER}/{api,streams}/**`,
      "scripts/launch/{install,dependencies}.mjs",
      "node_modules/{ai,@ai-sdk/*,react*,playwright-core}",
    ],
  },
  {
    name: "embedded PostgreSQL",
    tests: [`${SERVER}/db/embedded/*.slow.test.ts`],
    inputs: [
      `${SERVER}/db/embedded/**`,
      `${SERVER}/{db/db.ts,cli/run/parent.ts}`,
      "node_modules/@embedded-postgres/*",
    ],
  },
  {
    name: "platforms",
    tests: ["test/platforms/*.slow.test.ts"],
    inputs: [
      `{${SDK}/platform,${SERVER}/{base/host,db/embedded}}/**`,
      `${SERVER}/embed/{directory,election}.ts`,
      "scripts/{launch.mjs,launch/*.mjs}",
      "node_modules/@embedded-postgres/*",
    ],
  },
  {
    name: "self-tests of the gates",
    tests: ["scripts/gates.slow.test.ts"],
    inputs: [
      "scripts/{gates,contracts,docs,schema}/**",
      "scripts/{contracts,docs-check,gen,house-check,lock,go-check,python-check,release,schema-dump}.ts",
      "node_modules/{oxlint,oxlint-tsgolint,oxfmt,knip,typescript,publint,@bufbuild/buf}",
      "{.oxlintrc,.oxfmtrc,knip,tsconfig,packages/dashboard/tsconfig}.json",
      "proto/buf*.yaml",
    ],
  },
];
