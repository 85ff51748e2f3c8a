/** How to cause the risks of servers, their loops and their storage. */
import { randomUUID } from "node:crypto";

import { task, OUTBOX_SQL } from "@baton/sdk";
import pg from "pg";

import { RISKS, type RiskKind } from "../../src/engine/risks/domain/risks.ts";
import { until } from "../until.ts";
import { trouble, type Caused } from "./trouble.ts";

/** Something that has happened, and has no command. engine/risks.ci.test.ts and the tests of brokers cause these. */
const incident = (kind: RiskKind, subject: string, fields: Caused, namespaceId = "OWN") => [
  trouble([], async ({ client, query }) => {
    await query(
      `insert into baton.incident (kind, namespace_id, subject) values ($1, ${namespaceId}, $2)`,
      kind,
      subject,
    );
    const age = () =>
      query("update baton.incident set at = at - interval '1 day' where kind = $1", kind);
    if (!RISKS[kind].isKept) return { ...fields, fix: age };
    await age();
    return { ...fields, fix: () => client.dismissRisk(kind, { name: subject }) };
  }),
];

const setAside = (retryAt: string) =>
  trouble([], async ({ query }) => {
    await query(
      `insert into baton.set_aside (loop, item, namespace_id, reason, retry_at) values ('l', 'i', OWN, 'r', ${retryAt})`,
    );
    return { loop: "l", fix: () => query("delete from baton.set_aside") };
  });

const loop = (state: object) =>
  trouble([], async ({ query }) => {
    const loops = [{ name: "l", passCount: 1, failedCount: 0, seconds: 0, lagMs: 0, ...state }];
    await query(
      `with other as (
         insert into baton.server overriding user value
         select (json_populate_record(server, '{"name": "other", "lease_ms": 60000}')).* from baton.server where stopped_at is null
         returning id)
       insert into baton.loop_report (server_id, loops) select id, $1 from other`,
      JSON.stringify(loops),
    );
    return {
      loop: "l",
      server: "other",
      fix: () => query("update baton.server set stopped_at = now() where name = 'other'"),
    };
  });

/** Another session keeps a transaction open, while an event of this age waits behind it. */
const anOpenTransaction = (age: string) =>
  trouble([], async ({ baton, client, query, t }) => {
    const other = new pg.Client({
      connectionString: baton.server.databaseUrl,
      application_name: "forgetful",
    });
    await other.connect();
    t.after(() => other.end());
    const { rows } = await other.query(
      "select pg_backend_pid() as pid, current_user, current_database()",
    );
    await other.query("begin; select pg_current_xact_id()");
    await client.enqueue("idle", null, { delay: "1d" });
    // A writer that began before this job and commits after the update would put a young event first, and the risk would vanish.
    const otherWriters = `select from pg_stat_activity
      where datname = current_database() and backend_xid is not null and application_name <> 'forgetful'`;
    await until(async () => (await query(otherWriters)).rowCount === 0);
    await query(
      "update baton.event set at = at - $1::interval where sequence >= baton.event_horizon()",
      age,
    );
    const [{ pid, current_user: user, current_database: database }] = rows;
    const name = `process ${pid} (user ${user}, application 'forgetful', database ${database})`;
    return { name, fix: () => other.query("commit") };
  });

export const INSTALLATION_TROUBLES = {
  events_held: [anOpenTransaction("2 minutes")],
  vacuum_held: [anOpenTransaction("2 hours")],
  database_unwritable: [
    trouble([], async ({ client, query }) => {
      await query(
        `create function full_disk() returns trigger language plpgsql as $$ begin raise disk_full; end $$`,
      );
      await query(
        "create trigger full_disk before insert on baton.job execute function full_disk()",
      );
      const submitted = client.enqueue("idle", null, { delay: "1d" }).catch(() => undefined);
      return {
        detail: "disk_full",
        fix: () => query("drop function full_disk cascade").then(() => submitted),
      };
    }),
  ],
  check_failed: [
    trouble([], async ({ query }) => {
      await query("alter table baton.run_unresolved rename since to broken");
      return {
        name: "step_unresolved",
        fix: () => query("alter table baton.run_unresolved rename broken to since"),
      };
    }),
  ],

  // The rest have no command. Their real causes need Python, S3, brokers or a crash, so SQL writes what those leave.
  polled_before_restore: [
    trouble([], async ({ client, deploy, query, t }) => {
      const end = Promise.withResolvers<null>();
      await deploy({ tasks: [task({ name: "a", run: (_input: null) => end.promise })] });
      const job = await client.enqueue("a", null);
      await until(async () => (await job.get()).state === "running");
      await query("update baton.worker set is_polling = true where namespace_id = OWN");
      await query("update baton.lineage set epoch = extract(epoch from now()) * 1000");
      t.after(() => query("update baton.lineage set epoch = 0"));
      return { jobId: job.id, fix: () => end.resolve(null) };
    }),
  ],
  value_lost: [
    trouble([], async ({ query }) => {
      const id = randomUUID();
      await query(
        "insert into baton.stored_value (id, namespace_id, object_count, is_lost) values ($1, OWN, 1, true)",
        id,
      );
      return { id, fix: () => query("delete from baton.stored_value where id = $1", id) };
    }),
  ],
  item_set_aside: [setAside("now()")],
  item_given_up: [setAside("null")],
  // A role without privileges is in test/embed/login.slow.test.ts.
  outbox_closed: [
    trouble([], async ({ query, run }) => {
      await query("update baton.outbox_setting set is_on = false");
      await query(
        `drop schema if exists baton_outbox cascade; ${OUTBOX_SQL} drop index baton_outbox.entry_request`,
      );
      return { fix: () => run("baton outbox install") };
    }),
  ],
  outbox_outdated: [
    trouble([], async ({ query, run }) => {
      await query(OUTBOX_SQL.replaceAll("fillSecrets", "unknown"));
      return { fix: () => run("baton outbox install") };
    }),
  ],
  secrets_key_missing: [
    trouble([], async ({ query, run, namespace }) => {
      await query(
        "insert into baton.secret (namespace_id, name, key_id, sealed, updated_by, tasks) values (OWN, 'a', 'lost', '', '', '{idle}')",
      );
      return { fix: () => run(`baton secrets delete a --namespace ${namespace}`) };
    }),
  ],
  secret_unrestricted: [
    trouble([], async ({ client }) => {
      await client.secrets.set("open", "a long enough value", { tasks: [] });
      return {
        name: "open",
        fix: () => client.secrets.set("open", "a long enough value", { tasks: ["idle"] }),
      };
    }),
  ],
  channel_unencrypted: [
    trouble([], async ({ query }) => {
      // This server has a key, and would encrypt the channel within seconds.
      await query("create rule in_clear as on update to baton.channel do instead nothing");
      await query(
        "insert into baton.channel (namespace_id, name, definition) values (OWN, 'chat', $1)",
        JSON.stringify({ name: "chat", kind: "slack", url: "http://127.0.0.1:1/token" }),
      );
      return {
        name: "chat",
        fix: () =>
          query(
            "delete from baton.channel where namespace_id = OWN; drop rule in_clear on baton.channel",
          ),
      };
    }),
  ],
  bucket_not_owned: [
    trouble([], async ({ query }) => {
      const name = "s3://production/baton";
      await query("update baton.bucket_ownership set refused_store = $1, refused_at = now()", name);
      return { name, fix: () => query("select baton.claim_bucket()") };
    }),
  ],
  retention_unknown: [
    trouble([], async ({ query }) => {
      const name = "BATON_AUDIT_DAYS";
      await query("insert into baton.setting (name, is_longer) values ($1, true)", name);
      return {
        name,
        fix: () => query("update baton.setting set value = '90' where name = $1", name),
      };
    }),
  ],
  loop_stalled: [loop({ lagMs: 600_000 })],
  loop_failing: [loop({ error: "no" })],
  attempt_lost: incident("attempt_lost", "a", { task: "a" }),
  handler_abandoned: incident("handler_abandoned", "a", { task: "a" }),
  order_list_key: incident("order_list_key", "a", { task: "a" }),
  worker_blocked: incident("worker_blocked", "a", { worker: "a" }),
  messages_unread: incident("messages_unread", "a", { runId: "a" }),
  repair_warned: incident("repair_warned", "a", { runId: "a" }),
  undelivered_dropped: incident("undelivered_dropped", "a", { loop: "a" }),
  webhook_failed: incident("webhook_failed", "push d 1", { webhook: "push", id: "d 1" }),
  channel_deleted: incident("channel_deleted", "channel a", {}),
  server_lost: incident("server_lost", "a", { server: "a" }, "0"),
  database_restored: incident("database_restored", "noticed", {}, "0"),
  publish_unroutable: incident("publish_unroutable", "a", {}, "0"),
  subscription_gap: incident("subscription_gap", "a", {}, "0"),
};
