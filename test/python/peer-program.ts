/** What the tests in python/tests need from TypeScript. It prints one line when it is ready, and ends with its input. */
import { text } from "node:stream/consumers";

import { createClient, createOutbox, createWorker, task } from "@baton/sdk";
import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { TracerProvider } from "@opentelemetry/sdk-trace";
import { Client, Pool } from "pg";

import { startTestPostgres } from "../../packages/server/test/run-postgres.ts";

const [role, connectionString] = process.argv.slice(2);

async function serve(ready: unknown = null): Promise<void> {
  console.log(JSON.stringify(ready));
  await text(process.stdin);
}

async function aServer() {
  const { readConfig } = await import("../../packages/server/src/config/config.ts");
  const { startServer } = await import("../../packages/server/src/main.ts");
  const { pino } = await import("pino");
  const config = readConfig({
    DATABASE_URL: connectionString,
    BATON_HTTP_PORT: "0",
    BATON_GRPC_PORT: "0",
  });
  return startServer({ config, logger: pino({ level: "silent" }) });
}

if (role === "postgres") {
  const postgres = await startTestPostgres();
  await serve(postgres.connection);
  await postgres.stop();
} else if (role === "bare server") {
  const server = await aServer();
  const { httpPort, grpcPort } = server;
  await serve({ httpPort, grpcPort, pid: process.pid });
  await server.stop();
} else if (role === "server") {
  const server = await aServer();
  const charge = task({ name: "charge", run: () => ({ amount: "1.5", day: "2027-01-02" }) });
  const worker = createWorker({
    address: `127.0.0.1:${server.grpcPort}`,
    tasks: [charge],
    queues: ["payments"],
  });
  await worker.start();
  await serve(`http://127.0.0.1:${server.httpPort}`);
  await worker.stop();
  await server.stop();
} else if (role === "worker") {
  const wrap = task({
    name: "wrap",
    run: (input: unknown) => ({ input: Buffer.isBuffer(input) ? [...input] : input }),
  });
  const worker = createWorker({ tasks: [wrap] });
  await worker.start();
  const client = createClient();
  const { id } = await client.enqueue(wrap, { order: 7 }, { idempotencyKey: "order-7" });
  await serve(id);
  client.close();
  await worker.stop();
} else if (role === "traced") {
  trace.setGlobalTracerProvider(new TracerProvider());
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  const client = createClient();
  const forward = task({
    name: "forward",
    run: async (name: string) => {
      await client.enqueue(name, {});
      return trace.getActiveSpan()?.spanContext().spanId;
    },
  });
  const worker = createWorker({ tasks: [forward] });
  await worker.start();
  await serve();
  client.close();
  await worker.stop();
} else if (role === "relay") {
  const [pool, stop] = [new Pool({ connectionString }), new AbortController()];
  const relay = createOutbox(pool).relay({ signal: stop.signal });
  await serve();
  stop.abort();
  await relay;
  await pool.end();
} else {
  const [client, tx] = [createClient(), new Client({ connectionString })];
  await tx.connect();
  await tx.query("begin");
  const options = { tx, priority: 7, runAt: new Date("2099-01-01T00:00:00.250Z"), slots: 2 };
  await client.enqueue("echo", { order: 7 }, { ...options, retry: { base: "2s" }, tags: ["a"] });
  await client.enqueue("echo", Buffer.from([0, 255]), { ...options, inputContentType: "a/b" });
  const to = { workflow: "account", key: "A1", start: { input: { balance: 1 } } };
  await client.runs.send(to, { name: "deposit", payload: 5 }, { tx });
  await tx.query("commit");
  await tx.end();
  client.close();
  await serve();
}
