/** The examples of docs/workflows.md do what they say: comments at their beginning give the input, signals and the output. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, describe, it } from "node:test";

import { createClient, createWorker, type Client, type WorkerLogger } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";
import { parse } from "yaml";

import { checkWorkflow } from "../../src/workflows/definitions/domain/check-workflow.ts";
import { aServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";

const PAGE = readFileSync(new URL("../../../../docs/workflows.md", import.meta.url), "utf8");
const quiet = (): void => undefined;
const logger: WorkerLogger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

interface Example {
  readonly name: string;
  readonly definition: unknown;
  /** Of a comment such as `# input: {"id": 1}`. */
  readonly said: (what: string) => string | undefined;
}

const EXAMPLES: readonly Example[] = [...PAGE.matchAll(/^```yaml.*\n([^]*?)^```$/gm)].map(
  ([, text = ""]) => {
    const definition: unknown = parse(text);
    const name = /^name: (.*)$/m.exec(text)?.[1] ?? "";
    return {
      name,
      definition,
      said: (what) => new RegExp(`^# ${what}: (.*)$`, "m").exec(text)?.[1],
    };
  },
);

describe("docs/workflows.md", () => {
  const cleanup = suiteCleanup();
  let client: Client;
  before(async () => {
    const { address } = await aServer(cleanup);
    client = createClient({ address, logger });
    cleanup.after(() => client.close());
    const worker = createWorker({ address, tasks: builtInTasks({}), logger });
    cleanup.after(() => worker.stop());
    await worker.start();
  });

  for (const { name, definition, said } of EXAMPLES) {
    it(`has a valid example ${name}`, () => {
      assert.equal(checkWorkflow(definition).kind, "definition");
    });

    const states = said("fails");
    if (states !== undefined) {
      it(`shows how the steps of ${name} end`, async () => {
        const checked = checkWorkflow(definition);
        assert.ok(checked.kind === "definition");

        const run = await client.runs.start({ definition: checked.definition });

        await assert.rejects(run.result(), { code: "run_failed" });
        const { steps } = await client.runs.get(run.id);
        assert.deepEqual(
          Object.fromEntries(steps.map((step) => [step.name, step.state])),
          JSON.parse(states),
        );
      });
    }

    const output = said("output");
    if (output === undefined) continue;
    it(`shows what ${name} gives`, async () => {
      const checked = checkWorkflow(definition);
      assert.ok(checked.kind === "definition");
      const input: unknown = JSON.parse(said("input") ?? "null");
      const run = await client.runs.start({ definition: checked.definition }, input);
      const [signal, payload = "null"] = said("signal")?.split(/ (.*)/) ?? [];
      if (signal !== undefined) {
        await client.runs.signal(run.id, { name: signal, payload: JSON.parse(payload) });
      }

      assert.deepEqual(await run.result({ timeoutMs: 120_000 }), JSON.parse(output));
    });
  }
});
