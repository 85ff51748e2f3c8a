/** Traces from the caller through submit, lease and handler to the end, as a collector receives them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";

import { createClient, createWorker, durable, secret, task } from "@baton/sdk";
import { Client, credentials, Metadata, Server, ServerCredentials } from "@grpc/grpc-js";
import { trace } from "@opentelemetry/api";
import { pino } from "pino";

import { readConfig } from "../src/config/config.ts";
import { OrchestratorService } from "../src/compat/gen/orchestrator/orchestrator.ts";
import { startServer } from "../src/main.ts";
import { startTracing } from "../src/telemetry/tracing.ts";
import { aDatabaseConnection, databaseUrl } from "./database.ts";

const OTHER_TRACE_ID = "0af7651916cd43dd8448eb211c80319c";

describe("tracing", () => {
  for (const [protocol, aCollector] of [
    ["http/protobuf", anHttpCollector],
    ["grpc", aGrpcCollector],
  ] as const) {
    it(`links a job, its handler, what that submits, and the steps of a run to the caller's span, by ${protocol}`, async (t) => {
      const collector = await aCollector(t);
      process.env["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.address;
      process.env["OTEL_EXPORTER_OTLP_PROTOCOL"] = protocol;
      t.after(() => {
        delete process.env["OTEL_EXPORTER_OTLP_ENDPOINT"];
        delete process.env["OTEL_EXPORTER_OTLP_PROTOCOL"];
      });
      const server = await startServer({
        config: readConfig({
          DATABASE_URL: databaseUrl(await aDatabaseConnection(t)),
          BATON_HTTP_PORT: "0",
          BATON_GRPC_PORT: "0",
          BATON_METRICS_PORT: "off",
          BATON_SECRETS_KEY: "0a".repeat(32),
        }),
        logger: pino({ level: "silent" }),
      });
      const address = `127.0.0.1:${server.grpcPort}`;
      const child = task({ name: "child", run: () => "done" });
      const parent = task({
        name: "parent",
        run: async (_input: unknown, ctx) => (await ctx.enqueue(child, null)).id,
      });
      const failing = task({
        name: "failing",
        maxAttempts: 1,
        run: (key: string) => Promise.reject(new Error(`wrong ${key}`)),
      });
      const definition = { name: "order", steps: { first: { task: "child" } } };
      const stepSpans: string[] = [];
      const pay = ({ attempt }: { attempt: number }): void => {
        stepSpans.push(String(Reflect.get(trace.getActiveSpan() ?? {}, "name")));
        if (attempt === 1) throw new Error("the bank is closed");
      };
      const traced = durable({
        name: "durable",
        run: async (_input: null, ctx) => {
          await ctx.step("pay", pay, { retry: { baseMs: 1 } });
          await ctx.sleep("nap", 20);
        },
      });
      const worker = createWorker({
        address,
        tasks: [parent, child, failing],
        workflows: [traced],
      });
      const client = createClient({ address });
      await worker.start();

      const traceId = await trace.getTracer("test").startActiveSpan("order", async (span) => {
        const job = await client.enqueue(parent, null);
        await client.job(await job.result()).result();
        await (await client.runs.start({ definition }, null)).result();
        span.end();
        return span.spanContext().traceId;
      });
      const plain = new Client(address, credentials.createInsecure());
      const { path, requestSerialize, responseDeserialize } = OrchestratorService.submitJob;
      const metadata = Metadata.fromHttp2Headers({
        traceparent: `00-${OTHER_TRACE_ID}-b7ad6b7169203331-01`,
      });
      const otherId = await new Promise<string>((resolve) => {
        plain.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          { task: "child", args: [] },
          metadata,
          (_error, answer) => resolve(answer?.jobId ?? ""),
        );
      });
      plain.close();
      await client.job(otherId).result();
      await (await client.runs.start(traced, null)).result();
      await client.secrets.set("key", "tangerine", { tasks: [] });
      await assert.rejects((await client.enqueue(failing, secret("key"))).result());
      client.close();
      await worker.drain();
      await server.stop();

      const sent = Buffer.concat(collector.bodies);
      const names = ["submit", "lease", "run", "end"].flatMap((name) =>
        ["parent", "child"].map((of) => `${name} ${of}`),
      );
      assert.deepEqual(
        names.filter((name) => !sent.includes(name)),
        [],
      );
      assert.deepEqual(
        [sent.includes("wrong ${secret.key}"), sent.includes("tangerine")],
        [true, false],
      );
      // One for each attempt, and none for the replay.
      assert.deepEqual(stepSpans, ["step pay", "step pay"]);
      assert.equal(countOf(sent, Buffer.from("step pay")), 2);
      assert.ok(sent.includes("the bank is closed"));
      // With the caller's own span, the start of the run, and three of its step.
      assert.equal(countOf(sent, Buffer.from(traceId, "hex")), names.length + 5);
      // A call of a compatibility service: the call, submit, lease, run and end.
      assert.equal(countOf(sent, Buffer.from(OTHER_TRACE_ID, "hex")), 5);
    });
  }

  for (const [name, value] of [
    ["OTEL_EXPORTER_OTLP_ENDPOINT", ""],
    ["OTEL_TRACE_ENABLED", "false"],
    ["OTEL_SDK_DISABLED", "True"],
    ["OTEL_TRACES_EXPORTER", "None"],
  ] as const) {
    it(`stays off with ${name}=${value}`, async (t) => {
      const { address, bodies } = await anHttpCollector(t);

      const warnings = await sendSpan({ OTEL_EXPORTER_OTLP_ENDPOINT: address, [name]: value });

      assert.deepEqual([bodies, warnings], [[], []]);
    });
  }

  for (const [name, value] of [
    ["OTEL_SDK_DISABLED", "yes"],
    ["OTEL_TRACES_EXPORTER", "zipkin"],
    ["OTEL_TRACES_SAMPLER", "parentbased_jaeger_remote"],
    ["OTEL_TRACES_SAMPLER_ARG", "2"],
    ["OTEL_EXPORTER_OTLP_PROTOCOL", "http/json"],
  ] as const) {
    it(`warns of ${name}=${value}, and goes on with the default`, async (t) => {
      const { address, bodies } = await anHttpCollector(t);

      const warnings = await sendSpan({
        OTEL_EXPORTER_OTLP_ENDPOINT: address,
        OTEL_TRACES_SAMPLER: "TraceIdRatio",
        [name]: value,
      });

      assert.deepEqual([bodies.length, warnings.length], [1, 1]);
      assert.match(warnings.join(), new RegExp(`^${name} must be .*, got "${value}"`));
    });
  }

  for (const [protocol, aCollector, path] of [
    ["http/protobuf", anHttpCollector, "/v1/traces"],
    ["GRPC", aGrpcCollector, ""],
  ] as const) {
    it(`prefers the endpoint for traces to the general one, by ${protocol}`, async (t) => {
      const [general, own] = await Promise.all([aCollector(t), aCollector(t)]);

      await sendSpan({
        OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: protocol,
        OTEL_EXPORTER_OTLP_ENDPOINT: general.address,
        OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://${own.address}${path}`,
      });

      assert.deepEqual([general.bodies.length, own.bodies.length], [0, 1]);
    });
  }
});

/** Records one span under these variables. @returns the warnings */
async function sendSpan(environment: Readonly<Record<string, string>>): Promise<string[]> {
  const warnings: string[] = [];
  const onWarning = (message: string): void => void warnings.push(message);
  const tracing = await startTracing({ service: "baton-server", onWarning, environment });
  trace.getTracer("test").startSpan("one").end();
  await tracing?.stop();
  return warnings;
}

/** Takes what exporters send, and keeps it. */
interface Collector {
  readonly address: string;
  readonly bodies: Buffer[];
}

async function aGrpcCollector(t: TestContext): Promise<Collector> {
  const bodies: Buffer[] = [];
  const server = new Server();
  const asIs = (bytes: Buffer): Buffer => bytes;
  server.register(
    "/opentelemetry.proto.collector.trace.v1.TraceService/Export",
    (call: { readonly request: Buffer }, answer: (error: null, response: Buffer) => void) => {
      bodies.push(call.request);
      answer(null, Buffer.alloc(0));
    },
    asIs,
    asIs,
    "unary",
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  t.after(() => server.forceShutdown());
  return { address: `127.0.0.1:${port}`, bodies };
}

async function anHttpCollector(t: TestContext): Promise<Collector> {
  const bodies: Buffer[] = [];
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      if (request.url === "/v1/traces") bodies.push(body);
      response.end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  return { address: `127.0.0.1:${address.port}`, bodies };
}

function countOf(bytes: Buffer, part: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(part); at >= 0; at = bytes.indexOf(part, at + 1)) count += 1;
  return count;
}
