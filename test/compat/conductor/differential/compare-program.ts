/** `npm run conductor:compare`: plays generated scenarios on Conductor and on Baton. test/README.md has the options. */
import { parseArgs } from "node:util";

import type { Stage } from "../../../stage.ts";
import { aBaton } from "./a-baton.ts";
import { generateScenario } from "./generator/generate.ts";
import { judge, type Court, type Judgement } from "./judge.ts";
import { aMock } from "./mock.ts";
import { writeRecorded } from "./recorded.ts";
import { describeDifference, describeInFull, summarise } from "./report.ts";
import type { Target } from "./session.ts";

const { values: options } = parseArgs({
  options: {
    conductor: { type: "string" },
    baton: { type: "string" },
    count: { type: "string", default: "100" },
    seed: { type: "string", default: "1" },
    only: { type: "string" },
    cache: { type: "string" },
    ignore: { type: "string", default: "" },
    parallel: { type: "string", default: "16" },
    itself: { type: "boolean", default: false },
    record: { type: "boolean", default: false },
  },
});

const cleanUps: (() => unknown)[] = [];
const stage: Stage = {
  after: (cleanUp) => void cleanUps.push(cleanUp),
  diagnostic: print,
  hasFailed: false,
};
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

try {
  process.exitCode = (await compare()) ? 0 : 1;
} finally {
  for (const cleanUp of cleanUps.reverse()) await cleanUp();
}

/** @returns whether there were scenarios, and none with an unlisted difference */
async function compare(): Promise<boolean> {
  if (options.conductor === undefined && options.cache === undefined) {
    print("Give the URL of Conductor with --conductor, or its recordings with --cache.");
    return false;
  }
  const mockOrigin = await aMock(stage);
  const at = (url: string): Target => ({ url: url.replace(/(\/api)?\/?$/, "/api"), mockOrigin });
  const court: Court = {
    conductor: options.conductor === undefined ? undefined : at(options.conductor),
    baton: options.itself ? undefined : at(options.baton ?? (await aBaton(stage))),
    cache: options.cache,
    ignored: options.ignore.split(","),
  };
  const numbers =
    options.only?.split(",").map(Number) ??
    Array.from({ length: Number(options.count) }, (_, index) => index + 1);
  const judgements = new Map<number, Judgement>();
  const queue = numbers.values();
  let errors = 0;
  const work = async (): Promise<void> => {
    for (const number of queue) {
      if (stop.signal.aborted) return;
      const scenario = generateScenario(Number(options.seed), number);
      const judgement = await judge(court, scenario).catch((error: unknown) => {
        errors++;
        print(`#${number} could not be played: ${String(error)}`);
      });
      if (judgement === undefined) continue;
      judgements.set(number, judgement);
      const text =
        options.only === undefined
          ? describeDifference(judgement)
          : describeInFull(scenario, judgement);
      if (text !== "") print(`#${number} ${text}`);
    }
  };
  await Promise.all(Array.from({ length: Number(options.parallel) }, work));
  print(`\n${summarise(judgements)}`);
  if (judgements.size < numbers.length) print(`${numbers.length - judgements.size} not played`);
  if (options.record) {
    const equal = [...judgements]
      .filter(([, { verdict }]) => verdict.outcome === "equal")
      .sort(([one], [other]) => one - other);
    writeRecorded(
      equal.map(([number, { recording }]) => ({
        name: `--seed ${options.seed} --only ${number}`,
        scenario: generateScenario(Number(options.seed), number),
        recording,
      })),
    );
  }
  const isDifferent = [...judgements.values()].some(
    ({ verdict }) => verdict.outcome === "different",
  );
  return judgements.size > 0 && errors === 0 && !isDifferent;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
