/** Plants control and bidi characters in the texts of every resource, and runs the commands that show them. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { before, describe, it } from "node:test";

import { createWorker, Fatal, task } from "@baton/sdk";
import { parse } from "yaml";

import { aServer } from "../../packages/server/test/cli.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { runCommand } from "./run-command.ts";

const ROOT = join(import.meta.dirname, "../..");

/** For names and keys, which refuse control characters. */
const BIDI = "x\u202e\u2066\u061cy";
const TEXT = `${BIDI}\u001b[35m\u001b]0;title\u0007\u009b2J\u007f\b\rz`;
const UNSAFE = /(?![\n\t])[\p{Cc}\p{Bidi_Control}]/u;
/** All but the planted 35. */
const OWN_COLOURS = /\p{Cc}\[(?:[12]|22|3[1-469])m/gu;

const STEPS = {
  gate: { approval: {} },
  copy: { task: "copy", input: { [TEXT]: TEXT, plain: BIDI } },
  fail: { needs: "copy", each: [TEXT], task: "fail", input: TEXT },
  maybe: { if: `input == '${BIDI}'`, pass: TEXT },
};
const FILES = {
  "workflow.json": { name: "w", description: TEXT, steps: STEPS },
  "invalid.json": { name: "w", steps: { a: { needs: TEXT, task: "copy", [TEXT]: 1 } } },
  "channels.json": {
    channels: [
      {
        name: "c",
        kind: "webhook",
        url: `http://127.0.0.1:1/${BIDI}`,
        secret: `whsec_${"a".repeat(32)}`,
      },
    ],
    rules: [],
  },
};

/** `NAME=field` saves a field of the output as `$NAME`. */
const PLANTING = `
DONE=id submit copy $JSON --tags $BIDI --unique-key $BIDI --wait
DEAD=id submit fail $JSON --wait
LATER=id submit copy $JSON --delay-ms 1h
cancel $LATER --reason $TEXT
queues pause idle --reason $TEXT
QUEUED=id submit copy $JSON --queue idle
BULK=id bulk-changes cancel --queue empty --reason $TEXT --yes
schedules put s copy $JSON --cron @yearly --description $TEXT
schedules pause s --reason $TEXT
channels apply $DIRECTORY/channels.json
workflows apply $DIRECTORY/workflow.json
RUN=runId runs start w $JSON --correlation-id $BIDI --tag $BIDI
runs approve $RUN gate --comment $TEXT
runs watch $RUN
roles put r --permissions jobs:read --description $TEXT
pause task fail --reason $TEXT
`;
/** Each prints some of what was planted, at least with `--json`. */
const SHOWING = `
status $DONE
status $DEAD
status $LATER
status $QUEUED
list --payloads
logs $DONE
streams read $DONE out
watch $DEAD
dlq list
dlq errors
explain $QUEUED
explain idle
queues list
pauses
tasks
tasks copy
workers list
bulk-changes list
bulk-changes show $BULK
schedules list
schedules show s
channels list
workflows list
workflows show w
workflows graph w
workflows validate $DIRECTORY/invalid.json
runs list
runs status $RUN
runs watch $RUN
runs logs $RUN
roles list
audit list
submit copy $JSON --wait
submit $TEXT
schedules show $TEXT
list --$TEXT
`;

describe("users' text in the terminal", () => {
  const cleanup = suiteCleanup();
  const values = new Map(Object.entries({ TEXT, BIDI, JSON: JSON.stringify({ [TEXT]: TEXT }) }));
  const baton = async (line: string): Promise<string> => {
    const args = line
      .split(" ")
      .map((word) => word.replace(/\$(\w+)/, (all, name: string) => values.get(name) ?? all));
    const { stdout, stderr } = await runCommand(ROOT, args);
    return stdout + stderr;
  };

  before(async () => {
    const key = "0123456789abcdef".repeat(4);
    const settings = { BATON_ACCESS: "on", BATON_ADMIN_KEY: key, BATON_SECRETS_KEY: key };
    const { address } = await aServer(cleanup, settings);
    Object.assign(process.env, { BATON_ADDRESS: address, BATON_API_KEY: key, FORCE_COLOR: "1" });
    const copy = task({
      name: "copy",
      description: TEXT,
      run: async (input, ctx) => {
        await ctx.stream("out").write(TEXT);
        ctx.log.info(TEXT, { [TEXT]: TEXT });
        ctx.progress(TEXT);
        return input;
      },
    });
    const fail = task({ name: "fail", run: () => Promise.reject(new Fatal(TEXT)) });
    const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };
    const worker = createWorker({
      address,
      name: BIDI,
      labels: { a: BIDI },
      tasks: [copy, fail],
      logger,
    });
    cleanup.after(() => worker.stop());
    await worker.start();
    const directory = await mkdtemp(join(tmpdir(), "baton-text-"));
    cleanup.after(() => rm(directory, { recursive: true }));
    values.set("DIRECTORY", directory);
    for (const [name, content] of Object.entries(FILES)) {
      await writeFile(join(directory, name), JSON.stringify(content));
    }
    for (const line of PLANTING.trim().split("\n")) {
      const [, name, field = "", command] = /^(?:(\w+)=(\w+) )?(.*)/.exec(line) ?? [];
      const output = await baton(`${command} --json`);
      assert.doesNotMatch(output, /^\{"error":\{"code":"(?!job_failed|run_failed)/m);
      if (name !== undefined) values.set(name, JSON.parse(output.split("\n")[0] ?? "")[field]);
    }
  });

  it("is shown as escapes, between Baton's own colours", async () => {
    const outputs = new Map<string, string>();
    for (const line of SHOWING.trim().split("\n")) outputs.set(line, await baton(line));

    const unsafe = [...outputs].filter(([, text]) => UNSAFE.test(text.replace(OWN_COLOURS, "")));
    assert.deepEqual(
      unsafe.map(([line]) => line),
      [],
    );
    // Baton's own colours are neither escaped nor left with their mark.
    assert.doesNotMatch([...outputs.values()].join(), /\\x1b\[(?!35m)/);
    assert.match(outputs.get("schedules show s") ?? "", /x\\u202e\\u2066\\u061cy\\x1b\[35m/);
    assert.match(outputs.get("runs status $RUN") ?? "", OWN_COLOURS);
  });

  it("is escaped in JSON, and keeps its value", async () => {
    const faults: string[] = [];
    for (const line of SHOWING.trim().split("\n")) {
      const output = await baton(`${line} --json`);
      if (UNSAFE.test(output)) faults.push(`${line}: raw`);
      const documents = output.match(/^\{.*/gm)?.map((text): unknown => JSON.parse(text));
      if (!JSON.stringify(documents ?? []).includes(BIDI)) faults.push(`${line}: nothing planted`);
    }

    assert.deepEqual(faults, []);
    assert.deepEqual(JSON.parse(await baton("status $DONE --json")).result, { [TEXT]: TEXT });
  });

  it("keeps its value in the YAML of a workflow", async () => {
    assert.deepEqual(parse(await baton("workflows show w")).steps, STEPS);
  });
});

function quiet(): void {
  // Troubles show in what the commands print.
}
