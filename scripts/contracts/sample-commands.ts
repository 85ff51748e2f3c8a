/** The commands whose JSON output is recorded, in the order in which they run. */

/**
 * One command on each line; `--json` is appended. The line is its name in the snapshot, so add lines and change none.
 * The queue `idle` is paused before its first job, because servers cache wait reasons for a second.
 * Roles come last: changing one makes the worker reconnect.
 *
 * - `NAME=field command` saves a field of the output for later use as `$NAME`.
 * - `command < text` gives it standard input.
 * - `~ command` records nothing, because its output depends on timing.
 * - `command ...` does not end; its first line is recorded.
 */
export const SAMPLE_COMMANDS = `
config print
plugins
certs init --directory certs
migrate
migrate --status
TOKEN=token tokens create ada --role viewer --only-namespaces default
tokens inspect < $TOKEN
tokens verify < $TOKEN
secrets set password --only-tasks copy < hidden
secrets list
secrets rotate-key
secrets delete password
outbox install
outbox list
outbox retry --all
outbox discard --all
outbox prune

DONE=id submit copy 1 --tags a --unique-key a --wait
DEAD=id submit fail 1 --wait
LATER=id submit copy 1 --delay-ms 1h
~ queues pause idle
QUEUED=id submit copy 1 --queue idle
submit --file jobs.jsonl
submit unknown
status $DONE
status $DEAD
status $LATER
list --payloads --limit 4
list --all
watch $DONE
watch --after 0 ...
queues pause idle --reason test
queues list
explain $QUEUED
explain idle
queues resume idle
jobs change $LATER --priority 1
jobs change --queue idle --priority 1 --yes
KEYED=id submit copy 1 --delay-ms 1h --unique-key found
jobs find copy --unique-key found
~ cancel $KEYED
jobs delete $KEYED
cancel $LATER --reason test
cancel --queue idle --yes
watch $LATER
dlq list
dlq errors
search copy --limit 2
dlq skip $DEAD
dlq redrive $DONE
dlq redrive $DEAD --dry-run
dlq redrive $DEAD
dlq redrive --task copy --yes
~ bulk-changes cancel --queue empty --reason test --yes
bulk-changes cancel
bulk-changes redrive
bulk-changes show unknown
bulk-changes stop unknown
erase --tag customer:42
quota set --queued-max 1000000
tasks
tasks copy
tasks delete unknown
deployments reset task copy
deployments list
deployments set-current unknown 1
deployments unset-current unknown
deployments share unknown 2 5%
deployments compare unknown
deployments promote unknown 2
deployments abort unknown 2
namespaces
homes assign shop east
homes list
homes proxy nginx --http east=127.0.0.1:8081
limits set few 1 --task fail --queue default --rate 10/1s
limits list
limits reset few
limits delete few
pause task fail --reason test --until 1h
pauses
resume task fail

calendars apply calendars.json
calendars list
calendars show holidays
schedules put yearly copy 1 --cron @yearly --time-zone Europe/Lisbon --leave-out holidays --description test
schedules apply schedules.json --source file
schedules list
schedules preview yearly
schedules plan yearly --cron @monthly --from 2090-12-01T00:00:00Z --to 2091-03-01T00:00:00Z
TICK=jobId schedules run yearly
~ watch $TICK
schedules ticks yearly
schedules show yearly
schedules pause yearly --reason test
schedules resume yearly
schedules backfill yearly --from 2020-06-01T00:00:00Z --to 2021-06-01T00:00:00Z --yes
schedules replay yearly
schedules delete yearly
calendars delete holidays
import crontab crontab --dry-run
import crontab crontab
import kubernetes cron-job.json --dry-run
import kubernetes cron-job.json
channels apply channels.json
channels list
channels test ops
channels deliveries
risks list
risks dismiss runs_failed
undelivered list
undelivered resend --loop notifications
secrets set signing-key --only-tasks webhook:push,webhook:paid < a-signing-key
webhooks put push --scheme github --secrets signing-key --task copy --filter body.ok --input 1
webhooks put paid --scheme stripe --secrets signing-key --workflow order --signal paid --correlation-id \${body.id}
webhooks list
webhooks get push
webhooks deliveries push
webhooks delete push
SUBSCRIPTION=id app-events subscribe placed --task absent --filter payload>0 --input 1
app-events subscriptions
emit placed 1 --id first
app-events list
app-events get placed first
app-events dismiss placed --all
app-events retry placed first
app-events delete absent
app-events replay $SUBSCRIPTION
app-events unsubscribe $SUBSCRIPTION

workflows validate order.json
workflows validate invalid.json
workflows apply order.json refund.json
workflows check function.mjs
workflows list
workflows show order
workflows graph order
runs start order 1 --wait
ORDER=runId runs start order 1 --correlation-id a --tag a
~ runs watch $ORDER
runs watch $ORDER
runs status $ORDER
REFUND=runId runs start refund 1
runs pause $REFUND --reason test
runs list
runs resume $REFUND
runs signal $REFUND other 1
runs send $REFUND other 1
runs ask $REFUND other 1
runs state $REFUND other
runs delete $REFUND
runs count
runs approvals
runs change pause --workflow refund
runs approval-link $REFUND first
runs approve $REFUND first
runs skip $REFUND third
runs approve $REFUND second --reject
~ runs watch $REFUND
runs status $REFUND
runs history $REFUND
runs step $REFUND second
runs retry $REFUND --dry-run
runs retry $REFUND
runs cancel $REFUND
~ runs watch $REFUND
runs restart $REFUND --again *
SAGA=runId runs start saga.json
~ runs watch $SAGA
runs status $SAGA
runs list --unresolved
runs dismiss --unresolved
runs move --workflow refund --from 1 --to 2
runs undo $SAGA book
~ runs watch $SAGA
runs dismiss $SAGA book
import conductor --dir conductor --to $ORIGIN

logs $DONE
streams list $DONE
streams read $DONE copies
runs token $ORDER --streams copies
runs logs $ORDER
runs rerun $ORDER pay --dry-run
runs rerun $ORDER pay --again *
workflows delete refund 1
audit list --operation secretPut
audit verify
bulk-changes list
workers list
workers drain worker --reason test --no-wait
servers
cluster status
doctor
cluster step-down
cluster drain second
cluster undrain second

roles put reader --permissions jobs:read --description reads
roles list
KEY=id keys create ada --role reader --only-namespaces default --only-tasks copy --expires-in 1d
keys list
keys revoke $KEY
sessions list
sessions revoke 00000000-0000-7000-8000-000000000000
roles delete reader
`;

/** The files that the commands read; objects are written as JSON. */
export function sampleFiles(webhookUrl: string): Readonly<Record<string, string | object>> {
  return {
    "jobs.jsonl": { task: "copy", input: 1, queue: "idle" },
    crontab: "0 0 1 1 * true\n",
    "cron-job.json": {
      kind: "CronJob",
      metadata: { name: "report" },
      spec: {
        schedule: "0 0 1 1 *",
        jobTemplate: { spec: { template: { spec: { containers: [{ image: "report:1" }] } } } },
      },
    },
    "calendars.json": {
      calendars: [{ name: "holidays", dates: ["2020-03-26"], yearlyDates: ["12-25"] }],
    },
    "schedules.json": {
      schedules: [
        { name: "weekly", rule: { every: { intervalMs: 604_800_000 } }, job: { task: "copy" } },
      ],
    },
    "channels.json": {
      channels: [
        { name: "ops", kind: "webhook", url: webhookUrl, secret: `whsec_${"a".repeat(32)}` },
      ],
      rules: [{ name: "lost", events: ["worker_lost"], channels: ["ops"] }],
    },
    "function.mjs": `import { durable } from "${import.meta.resolve("@baton/sdk")}";
      export default durable({ name: "code", run: async () => 1 });`,
    "order.json": {
      name: "order",
      steps: {
        pay: { task: "copy", input: 1 },
        ship: { needs: "pay", each: [1], task: "copy", input: 1 },
      },
    },
    "refund.json": {
      name: "refund",
      steps: {
        first: { approval: {} },
        second: { approval: {} },
        third: { needs: "second", pass: 1 },
      },
    },
    "saga.json": {
      name: "saga",
      steps: {
        book: { task: "copy", input: 1, compensate: { task: "fail", input: 1 } },
        end: { needs: "book", end: { state: "failed", reason: "sold out" } },
      },
    },
    "invalid.json": { name: "invalid", steps: { pay: { needs: "unknown", task: "copy" } } },
    "conductor/noop.json": {
      name: "noop",
      version: 1,
      tasks: [{ name: "a", taskReferenceName: "a", type: "NOOP" }],
    },
  };
}
