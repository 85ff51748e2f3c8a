/** Both SDKs write and replay the histories in histories/. A new sample stores its own; never change one that was released. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { CheckpointAck } from "@baton/sdk/contract";

import { SHORT_KEYS } from "../../packages/sdk/src/functions/core/fold-record.ts";
import { extrasOf } from "../../packages/sdk/src/workflows/workflow-builder.ts";
import { recordMessage } from "../../packages/server/src/api/grpc/workers/checkpoint-message.ts";
import { planOf } from "../../packages/server/src/workflows/functions/domain/history.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { lacksPython } from "../python-environment.ts";
import { PythonSimulator } from "./functions-simulator.ts";
import { SAMPLES } from "./histories-functions.ts";
import { activate, SampleWorld, type NewWorker } from "./histories-world.ts";

const VARYING = new Set(["revision", "durationMs", "stack"]);
const DRAWN: Readonly<Record<string, string>> = {
  random: "0.5",
  uuid: '"00000000-0000-4000-8000-000000000000"',
};
/** By sample, the histories in histories/older-form that `durable` follows. A release without `rules` has written them. */
const ADOPTED: Readonly<Record<string, readonly string[]>> = {
  steps: ["steps", "steps-with-renamed-start"],
  calls: ["calls"],
  messages: ["messages"],
};

const fileOf = (name: string) => path.join(import.meta.dirname, "histories", `${name}.jsonl`);

/** Lines of JSON: the run, its records, and its requests. */
async function historyOf(world: SampleWorld): Promise<string> {
  const { input, generation, end, records } = await world.play();
  return [
    // The server derives `failedStep` by itself.
    { input, generation, end: { ...end, failedStep: undefined } },
    ...records.map((one) => ({ ...one, output: DRAWN[one.kind] ?? one.output })),
    ...world.requests,
  ]
    .map(
      (line) => `${JSON.stringify(line, (key, value) => (VARYING.has(key) ? undefined : value))}\n`,
    )
    .join("");
}

const parse = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
/** A replay skips finished compensations, so the next one follows another record. */
const unplaced = (line: object) => ("compensates" in line ? { ...line, after: 0 } : line);
/** After a lost worker, a run sets no marker for short keys, and so numbers its later records differently. The simulated limit goes by those numbers. */
const unnumbered = (lines: readonly { readonly name?: string }[]) =>
  lines.flatMap((line) =>
    line.name === SHORT_KEYS || line.name === "limited" ? [] : { ...line, number: 0, after: 0 },
  );

describe("stored histories", { skip: lacksPython() }, () => {
  const cleanup = suiteCleanup();
  let simulator: PythonSimulator;
  before(() => void (simulator = new PythonSimulator(cleanup)));

  for (const sample of SAMPLES) {
    const file = fileOf(sample.name);
    const stored = (from = file) => parse(readFileSync(from, "utf8"));
    const typescript: NewWorker = () => extrasOf(sample).function?.task;
    const python: NewWorker = () => simulator.worker({ sample: sample.name });
    before(
      async () =>
        existsSync(file) || writeFileSync(file, await historyOf(new SampleWorld(typescript))),
    );

    for (const [sdk, own, other] of [
      ["TypeScript", typescript, python],
      ["Python", python, typescript],
    ] as const) {
      it(`${sdk} writes ${sample.name}`, async () => {
        assert.deepEqual(parse(await historyOf(new SampleWorld(own))), stored());
      });

      /** @returns how a replay that may record nothing ends, and how the stored run has ended */
      const replay = async (name: string) => {
        const [{ input, generation, end }, ...lines] = stored(fileOf(name));
        const records = lines.filter(({ number }) => number).map(recordMessage);
        const told = { input: JSON.parse(input), generation, epoch: 1 };
        const { kind, value, code } = Object(
          await activate(own, told, 1, {
            runId: "id1",
            checkpoint: async (_revision, sent, _isIdle, _awaitsCall, planRequest) => {
              assert.deepEqual(sent, []);
              const plan = planRequest && [
                ...planOf(
                  lines.filter(({ number }) => number),
                  planRequest,
                ),
              ];
              return CheckpointAck.fromPartial({ revision: 1, records, plan: plan ?? [] });
            },
          }).catch((error: unknown) => error),
        );
        const actual = kind === "stopped" ? "run_cancelled" : (code ?? JSON.stringify(value));
        return { kind, actual, expected: end.error?.code ?? end.output };
      };

      const adopted = (ADOPTED[sample.name] ?? []).map((name) => `older-form/${name}`);
      for (const name of [sample.name, ...adopted])
        it(`${sdk} replays ${name} to its end, and records nothing`, async () => {
          const { actual, expected } = await replay(name);

          assert.equal(actual, expected);
        });

      if (adopted.length === 0)
        it(`${sdk} pauses older-form/${sample.name}, and records nothing`, async () => {
          const { kind, actual } = await replay(`older-form/${sample.name}`);

          assert.equal(kind, "mismatch");
          assert.match(actual, /durable cannot continue it\. See docs\/upgrading\.md/);
        });

      it(`${sample.name} is the same if ${sdk} begins, and the SDK changes at every record`, async () => {
        let count = 0;
        const world = new SampleWorld(() => ((count += 1) % 2 === 1 ? own() : other()), true);

        const [written, expected] = [
          parse(await historyOf(world)).map(unplaced),
          stored().map(unplaced),
        ];

        if (sample.name === "steps") assert.deepEqual(unnumbered(written), unnumbered(expected));
        else assert.deepEqual(written, expected);
        assert.equal(simulator.errors, "");
      });
    }
  }
});
