/**
 * Where sections of the manual have moved, by their former page and anchor. Released programs print such links, and users keep them.
 * `baton mcp` and the site follow this table, so it runs in browsers too. For GitHub, `npm run docs` writes it into the former pages.
 */
export const MOVES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "agents.md": {
    "ai-agents": "chat.md#write-an-agent",
    "write-an-agent": "chat.md#write-an-agent",
    models: "chat-reference.md#models",
    tools: "chat-reference.md#tools",
    "changed-tools": "chat-reference.md#changed-tools",
    "stream-to-a-page": "chat-reference.md#stream-to-a-page",
    limits: "chat-reference.md#limits",
    "try-it": "chat.md#try-it",
  },
  "alerts.md": {
    alerts: "monitoring.md#alerts",
    batonserverdown: "monitoring.md#batonserverdown",
    batonqueuewithoutprogress: "monitoring.md#batonqueuewithoutprogress",
    batonqueuefallsbehind: "monitoring.md#batonqueuefallsbehind",
    batondeadjobs: "monitoring.md#batondeadjobs",
    batonschedulelate: "monitoring.md#batonschedulelate",
    batonloopstalled: "monitoring.md#batonloopstalled",
    batonitemssetaside: "monitoring.md#batonitemssetaside",
    batondatabaseunavailable: "monitoring.md#batondatabaseunavailable",
    batondatabaseconnectionsscarce: "monitoring.md#batondatabaseconnectionsscarce",
    batonoldsnapshot: "monitoring.md#batonoldsnapshot",
    batontransactionidsscarce: "monitoring.md#batontransactionidsscarce",
    batoncertificateexpires: "monitoring.md#batoncertificateexpires",
  },
  "app-events.md": {
    laws: "integration-reference.md#app-events",
    rules: "integration-reference.md#app-events",
    "filters-and-keys": "integration-reference.md#filters-and-keys",
    deployments: "deployments.md#removing-and-renaming",
    access: "integration-reference.md#access-to-events",
    limits: "integration-reference.md#limits-of-events",
  },
  "batches.md": {
    laws: "job-reference.md#batches",
    reference: "job-reference.md#batches",
    "when-a-batch-starts": "job-reference.md#when-a-batch-starts",
    "in-python": "python-reference.md#batches-in-python",
    "with-other-features": "job-reference.md#batches-with-other-features",
  },
  "browser.md": {
    tokens: "security-reference.md#run-tokens",
    "tokens-for-keys": "security-reference.md#tokens-for-keys",
  },
  "chat-reference.md": {
    "chat-reference": "chat-reference.md#agent-and-chat-reference",
  },
  "chat.md": {
    "chat-agents": "chat.md#ai-agents-and-chats",
  },
  "code-versions.md": {
    "code-versions": "function-reference.md#code-versions",
    "what-a-version-is": "function-reference.md#code-versions",
    "see-versions": "function-reference.md#see-versions",
    "pin-runs": "function-reference.md#pin-runs",
    "move-runs": "function-reference.md#move-runs",
    "a-version-without-a-worker": "function-reference.md#a-version-without-a-worker",
  },
  "concepts.md": {
    retries: "job-reference.md#retries",
    timeouts: "job-reference.md#timeouts",
    schedules: "concepts.md#what-starts-work",
    keys: "job-reference.md#keys",
  },
  "containers.md": {
    "worker-settings": "tasks.md#container-settings",
  },
  "dashboard.md": {
    errors: "dashboard.md#manage",
    approvals: "dashboard.md#manage",
    "app-events": "dashboard.md#manage",
    "blocked-keys": "dashboard.md#manage",
  },
  "deployments.md": {
    "which-manifest-is-in-force": "deployment-reference.md#which-manifest-is-in-force",
    inputs: "deployment-reference.md#inputs",
    "live-runs": "deployment-reference.md#live-runs",
    "several-applications": "deployment-reference.md#several-applications",
    "earlier-sdks": "upgrading.md#earlier-sdks",
  },
  "development.md": {
    "local-development": "install.md#local-development",
    "starter-files": "runtime-reference.md#starter-files",
    readiness: "install.md#local-development",
    reloading: "runtime-reference.md#reloading",
  },
  "embedding.md": {
    options: "runtime-reference.md#options",
    replicas: "runtime-reference.md#replicas",
    "hot-reloading": "runtime-reference.md#hot-reloading",
  },
  "fetch.md": {
    "lost-responses": "sdk.md#the-fetch-client",
    methods: "sdk.md#the-fetch-client",
  },
  "frameworks.md": {
    "nextjs-and-nestjs": "frameworks.md#example-applications",
  },
  "function-reference.md": {
    "unresolved-steps": "troubleshooting.md#unresolved-steps",
    "idempotency-keys": "function-reference.md#laws",
    signals: "function-reference.md#races",
    transactions: "function-reference.md#transactions-of-steps",
    "step-limits": "function-reference.md#limits-of-steps",
    commands: "troubleshooting.md#commands",
  },
  "function-repairs.md": {
    "repair-a-run-of-a-function": "troubleshooting.md#repair-a-run",
    retry: "troubleshooting.md#retry",
    "unresolved-steps": "troubleshooting.md#unresolved-steps",
    commands: "troubleshooting.md#commands",
  },
  "functions.md": {
    "unresolved-steps": "troubleshooting.md#unresolved-steps",
    "retry-a-failed-run": "troubleshooting.md#retry",
  },
  "glossary.md": {
    glossary: "concepts.md#glossary",
  },
  "grpc.md": {
    "lost-answers": "grpc.md#lost-responses",
  },
  "install.md": {
    size: "runtime-reference.md#size",
    "bun-and-deno": "runtime-reference.md#bun-and-deno",
    "commonjs-jest-and-bundlers": "runtime-reference.md#commonjs-jest-and-bundlers",
  },
  "kafka.md": {
    "consumer-groups": "integration-reference.md#consumer-groups",
    "event-handlers": "integration-reference.md#event-handlers",
  },
  "limits.md": {
    "pause-one-customer": "troubleshooting.md#pauses",
  },
  "messages.md": {
    guarantees: "function-reference.md#messages",
    limits: "function-reference.md#messages",
  },
  "operations.md": {
    operations: "postgresql.md#postgresql",
  },
  "ordering.md": {
    "the-dead-job-of-a-run": "job-reference.md#the-dead-job-of-a-run",
    laws: "job-reference.md#ordered-jobs",
    "with-other-features": "job-reference.md#order-with-other-features",
    deployments: "job-reference.md#deploying-an-order",
  },
  "outbox.md": {
    "transactions-of-steps": "function-reference.md#transactions-of-steps",
    "prune-the-results-of-steps": "function-reference.md#prune-the-results-of-steps",
  },
  "plugins.md": {
    middleware: "plugin-reference.md#middleware",
    channels: "plugin-reference.md#channels",
    "event-sources": "plugin-reference.md#event-sources",
    listeners: "plugin-reference.md#listeners",
    "event-queues": "plugin-reference.md#event-queues",
    schedules: "plugin-reference.md#schedules",
    rules: "plugin-reference.md#rules",
    beforetick: "plugin-reference.md#beforetick",
    aftertick: "plugin-reference.md#aftertick",
    failures: "plugin-reference.md#failures",
  },
  "production.md": {
    production: "deploying.md#deploying",
  },
  "performance.md": {
    "with-options-and-access-control": "performance.md#other-workloads",
    "what-each-duty-costs": "performance.md#other-workloads",
    "streams-and-replies": "performance.md#other-workloads",
    "streams-replies-and-large-values": "performance.md#other-workloads",
    chats: "performance.md#other-workloads",
    embedded: "performance.md#other-workloads",
    "concurrency-limits": "performance.md#jobs-with-default-settings",
    "batches-ordered-keys-and-app-events": "performance.md#jobs-with-default-settings",
  },
  "python-clients.md": {
    "python-clients-outbox-and-tests": "python-reference.md#clients",
    clients: "python-reference.md#clients",
    "proxies-and-certificates": "python-reference.md#proxies-and-certificates",
    outbox: "python-reference.md#outbox",
    "eager-mode": "python-reference.md#eager-mode",
    pytest: "python-reference.md#pytest",
    "python-clients-outbox-django-and-pytest": "python-reference.md#clients",
    django: "frameworks.md#django",
  },
  "python-django.md": {
    django: "frameworks.md#django",
    embedded: "frameworks.md#embedded",
    "the-worker": "python-reference.md#the-worker",
    "periodic-tasks": "frameworks.md#periodic-tasks",
    transactions: "python-reference.md#transactions-in-django",
    tests: "frameworks.md#tests",
  },
  "python-embedding.md": {
    "embedding-in-python": "embedding.md#baton-inside-your-application",
    "fastapi-and-asyncio": "frameworks.md#fastapi",
    "the-dashboard": "runtime-reference.md#mounts",
    processes: "runtime-reference.md#python-processes",
    "move-to-a-separate-server": "embedding.md#move-to-a-separate-server",
  },
  "python-functions.md": {
    "durable-functions-in-python": "python-reference.md#durable-functions",
    context: "python-reference.md#context",
    input: "python-reference.md#input",
    results: "python-reference.md#results-of-steps",
    asyncio: "python-reference.md#asyncio",
    errors: "python-reference.md#errors",
    deployments: "python-reference.md#deployments",
    tests: "python-reference.md#tests",
    middleware: "python-reference.md#middleware",
    transactions: "python-reference.md#transactions",
  },
  "python-monitoring.md": {
    "monitoring-python-workers": "python-reference.md#monitoring",
    "logs-and-sentry": "python-reference.md#logs-and-sentry",
    tracing: "python-reference.md#tracing",
    "metrics-and-probes": "python-reference.md#metrics-and-probes",
    middleware: "python-reference.md#middleware",
  },
  "python-values.md": {
    "values-in-python": "python-reference.md#values",
    rules: "python-reference.md#rules",
    results: "python-reference.md#results",
    "closed-models": "python-reference.md#closed-models",
    "the-json": "python-reference.md#the-json",
  },
  "python.md": {
    "inside-a-task": "python-reference.md#inside-a-task",
    deadlocks: "python-reference.md#deadlocks",
    "task-names": "python-reference.md#task-names",
    workers: "python-reference.md#workers",
    reloading: "runtime-reference.md#reloading",
    django: "frameworks.md#django",
    "from-celery": "moving.md#from-celery",
  },
  "recipes.md": {
    "cancel-an-order-by-event": "app-events.md#app-events",
    "book-entries-in-order": "ordering.md#ordered-jobs",
    "call-a-rate-limited-api": "limits.md#rates",
  },
  "streams.md": {
    secrets: "function-reference.md#streams",
    limits: "function-reference.md#streams",
  },
  "values.md": {
    "what-the-server-cannot-read": "server-reference.md#what-the-server-cannot-read",
    "when-a-value-cannot-be-read": "server-reference.md#when-a-value-cannot-be-read",
  },
  "why.md": {
    "diagnosing-blocked-jobs": "troubleshooting.md#diagnosing-blocked-jobs",
    forecasts: "troubleshooting.md#forecasts",
    reasons: "troubleshooting.md#reasons",
    pauses: "troubleshooting.md#pauses",
  },
  "workflow-builder.md": {
    "workflow-builder": "workflow-reference.md#builder",
    steps: "workflow-reference.md#builder",
    "references-are-not-values": "workflow-reference.md#references-are-not-values",
    input: "workflow-reference.md#input",
    "compensation-and-cleanup": "workflow-reference.md#forms-of-compensation",
    approvals: "workflow-reference.md#references",
    schedules: "schedules.md#start-a-workflow",
  },
  "workflows.md": {
    "dismiss-many-steps": "troubleshooting.md#dismiss-many-steps",
    activity: "workflow-reference.md#activity",
  },
};

/**
 * @param anchor absent for a page that is gone as a whole, which leads where its first section does
 * @returns a page with an anchor, or undefined if nothing has moved from there
 */
export function movedTo(page: string, anchor?: string): string | undefined {
  return Object.entries(MOVES[page] ?? {}).find(([former]) => former === (anchor ?? former))?.[1];
}
