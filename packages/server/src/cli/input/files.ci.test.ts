/** Commands that read files, as a shell would run them. */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { userInfo } from "node:os";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, type Client } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";

import { aDirectory } from "../../../test/a-directory.ts";
import { aServer, runCli } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";

describe("files", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let client: Client;
  before(async () => {
    ({ address } = await aServer(cleanup));
    client = createClient({ address });
    cleanup.after(() => client.close());
    for (const name of ["pay", "never"]) await client.tasks.put({ name });
  });
  const inFolder = (
    t: TestContext,
    files: Parameters<typeof aDirectory>[1],
    env: Record<string, string> = {},
  ) => {
    const cwd = aDirectory(t, files);
    return (line: string, input = "") =>
      runCli(t, line.split(" "), {
        cwd,
        input,
        env: { BATON_ADDRESS: address, TZ: "UTC", ...env },
      });
  };
  const schedulesOf = (namePrefix: string) =>
    Array.fromAsync(client.schedules.list({ namePrefix }));

  it("give a job for each row of a table, once for each key", async (t) => {
    const text =
      "Payouts\r\n\r\nref;name;zip;amount;day\r\n7;Müller;01234;1.200,50;25.03.2026\r\n8;Ann;98765;n/a;01.04.2026\r\n";
    const baton = inFolder(t, { "pay.CSV": Buffer.from(text, "latin1") });

    const first = await baton(
      "submit pay --file pay.CSV --key-column ref --encoding latin1 --delay 1h",
    );
    const again = await baton(
      "submit pay --file pay.CSV --key-column ref --encoding latin1 --delay 60min",
    );

    assert.deepEqual(
      [first.stdout, again.stdout],
      ["Accepted: 2 jobs.\n", "Accepted: 2 jobs, 2 of them submitted before.\n"],
    );
    const { jobs: items } = await client.listJobs({ task: "pay" }, { includePayloads: true });
    assert.deepEqual(items.map(({ input }) => input).toReversed(), [
      { ref: 7, name: "Müller", zip: "01234", amount: 1200.5, day: "2026-03-25" },
      { ref: 8, name: "Ann", zip: "98765", amount: null, day: "2026-04-01" },
    ]);
  });

  it("give tasks and options from columns", async (t) => {
    const baton = inFolder(t, {
      "jobs.csv":
        'task,input.n,priority,tags,idempotencyKey,delay,idempotent\necho,1,5,"a, b",1.10,5m,FALSE\n',
    });

    const { stdout } = await baton("submit --file jobs.csv --dry-run");

    assert.deepEqual(JSON.parse(stdout), {
      task: "echo",
      input: { n: 1 },
      priority: 5,
      tags: ["a", "b"],
      idempotencyKey: "1.10",
      delayMs: 300_000,
      idempotent: false,
    });
  });

  it("keep a first row with words that are no units, with a warning", async (t) => {
    const baton = inFolder(t, { "jobs.csv": "name,n,price\nAnn,pending,open\nBob,1,2.5\n" });

    const { stdout, stderr } = await baton("submit echo --file jobs.csv --dry-run");

    assert.match(stdout, /Ann.*\n.*Bob/);
    assert.match(stderr, /Line 2 may be a row of units/);
  });

  const refused = {
    "ada\nbob\ncid\n": /ambiguous.*--no-header/,
    "day\n01/05/2026\n": /ambiguous.*--date-format/,
    "name,n\nAnn,1\nSmith, Cid,3\n": /Line 3 has 3 values/,
    "name,n\nAnn,1\nBob,2\nTotal,3\n": /may be a total.*--skip-last-rows/,
    "name,n,price\n,-,$\nAnn,1,2.5\n": /Line 2 may be a row of units.*--skip-first-rows/,
    "input.n,priority\n1,1\n2,high\n": /Line 3 is not a valid job: priority/,
  };
  for (const [text, message] of Object.entries(refused)) {
    it(`give no job for ${JSON.stringify(text)}`, async (t) => {
      const { exitCode, stderr } = await inFolder(t, {})(
        "submit never --file - --format csv",
        text,
      );

      assert.notEqual(exitCode, 0);
      assert.match(stderr, message);
      assert.deepEqual((await client.listJobs({ task: "never" })).jobs, []);
    });
  }

  it("give jobs from JSON Lines in UTF-16", async (t) => {
    const baton = inFolder(t, { "a.jsonl": Buffer.from('\uFEFF{"input":"ü"}\r\n', "utf16le") });

    assert.match((await baton("submit echo --file a.jsonl")).stderr, /not UTF-8.*--encoding/);
    assert.equal(
      (await baton("submit echo --file a.jsonl --encoding utf-16le --dry-run")).stdout,
      '{"task":"echo","input":"ü"}\n',
    );
  });

  it("name the lines of what the server refuses", async (t) => {
    const baton = inFolder(t, {
      "s.YML": "- name: a\n  job: { task: echo }\n  rule:\n    cron: 61 * * * *\n",
      "c.yaml": "channels:\n  - name: ops\n    kind: slack\n    url: nowhere\n",
    });

    assert.match((await baton("schedules apply s.YML")).stderr, /s.YML:4:5: .*minute must be/);
    assert.match((await baton("channels apply c.yaml")).stderr, /c.yaml:4:5: channels\[0\].url/);
  });

  it("of variables are read on request, and otherwise mentioned", async (t) => {
    const baton = inFolder(
      t,
      { ".env": "\uFEFFBATON_RETENTION_DEAD_DAYS=45\r\nBATON_HTTP_PORT=1\r\n" },
      { BATON_HTTP_PORT: "2" },
    );

    const [ignored, read] = [await baton("config"), await baton("config --env-file .env")];

    assert.match(ignored.stderr, /\.env is not read/);
    assert.match(read.stdout, /^retention_dead_days +45 /m);
    assert.match(read.stdout, /^http_port +2 /m);
    assert.equal(read.stderr, "");
  });

  it("give options from a header as people spell it", async (t) => {
    const baton = inFolder(t, {
      "whole.csv": 'Queue,PRIORITY,Delay,Max Attempts,Input\nmail,5,5m,2,"{""A"":1}"\n',
      "members.csv": "Task,queue,Priority,delay_ms,max-attempts,INPUT.A\necho,mail,5,300000,2,1\n",
    });
    const job = { task: "echo", queue: "mail", priority: 5, delayMs: 300_000, maxAttempts: 2 };

    for (const line of ["echo --file whole.csv", "--file members.csv"]) {
      const { stdout } = await baton(`submit ${line} --dry-run`);

      assert.deepEqual(JSON.parse(stdout), { ...job, input: { A: 1 } });
    }
  });

  it("keep a column Input among other data as data, and refuse a field that has two columns", async (t) => {
    const baton = inFolder(t, {
      "data.csv": "Queue,Input,Expected\nmail,1,2\n",
      "twice.csv": "Max Attempts,maxAttempts,input\n1,2,3\n",
    });

    const data = await baton("submit echo --file data.csv --key-column queue --dry-run");
    const twice = await baton("submit echo --file twice.csv --dry-run");

    assert.deepEqual(JSON.parse(data.stdout), {
      task: "echo",
      input: { Queue: "mail", Input: 1, Expected: 2 },
      idempotencyKey: "mail",
    });
    assert.match(data.stderr, /"Input" is read as a member of the input/);
    assert.match(twice.stderr, /one column for "maxAttempts"/);
  });

  it("of cron keep their schedules apart, and lose them only when pruned", async (t) => {
    const line = (folder: string) => `0 3 29 2 * cd /srv/${folder} && echo nightly\n`;
    const baton = inFolder(t, { shop: line("shop"), blog: line("blog") }, { TZ: "Europe/Berlin" });
    const commands = async () =>
      (await schedulesOf("echo-nightly")).map(
        ({ description, rule }) => `${description?.slice(8, 12)} ${rule.timeZone}`,
      );
    for (const file of ["shop", "blog", "shop"]) await baton(`import crontab ${file}`);
    await baton("import crontab -", line("wiki"));

    const refusal = await baton("import crontab -", line("mail"));
    const unchanged = await commands();
    const { stderr } = await baton("import crontab - --no-prune", line("mail"));
    const kept = await commands();
    await baton("import crontab - --prune", line("mail"));

    assert.match(
      refusal.stderr,
      /create echo-nightly-4, and leave echo-nightly-3 .*--prune.*--no-prune/,
    );
    assert.deepEqual(unchanged, kept.slice(0, 3));
    assert.match(stderr, /echo-nightly-3 is no longer in this file, but it still runs/);
    assert.deepEqual(
      kept,
      ["shop", "blog", "wiki", "mail"].map((one) => `${one} Europe/Berlin`),
    );
    assert.deepEqual(await commands(), kept.toSpliced(2, 1));
  });

  it("of cron that share a line lose its schedule with the last of them", async (t) => {
    const cwd = aDirectory(t, { a: "0 3 29 2 * shared\n", b: "0 3 29 2 * shared\n" });
    const counts: number[] = [];

    for (const file of ["a", "b", "a", "b"]) {
      await runCli(t, ["import", "crontab", file, "--prune", "--address", address], { cwd });
      await writeFile(path.join(cwd, file), "# no jobs\n");
      counts.push((await schedulesOf("shared")).length);
    }

    assert.deepEqual(counts, [1, 1, 1, 0]);
  });

  it("of cron keep their schedules when a failed export is imported with --prune", async (t) => {
    const cwd = aDirectory(t, { exported: "0 3 29 2 * exported\n" });
    const command = ["import", "crontab", "exported", "--prune", "--address", address];
    await runCli(t, command, { cwd });
    await writeFile(path.join(cwd, "exported"), "");

    const { stderr } = await runCli(t, command, { cwd });

    assert.match(stderr, /is empty/);
    assert.equal((await schedulesOf("exported")).length, 1);
  });

  it("of cron that have only a comment fail to prune when no server answers", async (t) => {
    const cwd = aDirectory(t, { emptied: "# none\n" });
    const command = ["import", "crontab", "emptied", "--prune", "--address", "127.0.0.1:1"];

    const { exitCode } = await runCli(t, command, { cwd });

    assert.notEqual(exitCode, 0);
  });

  it("of cron run their commands at home", async (t) => {
    const tasks = builtInTasks({ shell: { allowedCommands: ["/bin/sh"] } });
    const worker = createWorker({ address, tasks: tasks.filter(({ name }) => name === "shell") });
    t.after(() => worker.stop());
    await worker.start();
    await inFolder(t, {})(
      "import crontab - --prefix home.",
      '0 0 29 2 * echo ; echo "$LOGNAME" ~ "${HOME}" "$PWD"\n',
    );

    const job = await client.schedules.run("home.echo");

    const { username, homedir } = userInfo();
    assert.partialDeepStrictEqual(await job.result(), {
      stdout: `\n${username} ${homedir} ${homedir} ${homedir}\n`,
    });
  });

  it("of cron are refused alike by the dry run and the import", async (t) => {
    const baton = inFolder(t, {
      bad: "*/60 * * * * fine\n61 * * * * late\nCRON_TZ=BST\n0 1 * * * zoned\n",
    });

    const [dry, real] = [
      await baton("import crontab bad --dry-run"),
      await baton("import crontab bad"),
    ];

    assert.deepEqual(dry, real);
    assert.match(
      real.stderr,
      /2 problems, nothing was changed.\nbad:2:1: .*\nbad:4:1: .*abbreviation/,
    );
  });

  it("of cron are refused if a line cannot be read", async (t) => {
    const baton = inFolder(t, { typo: "0 3 29 2 * backup\n0 4 29 2 payouts\n" });

    const { stderr } = await baton("import crontab typo");

    assert.match(stderr, /1 problem, nothing was changed.\ntypo:2:1: Expected five fields/);
  });

  it("of Kubernetes give the schedules that they can, and name the others", async (t) => {
    const cronJob = (name: string, more: string, container = "") =>
      `kind: CronJob\nmetadata: { name: ${name} }\nspec:\n  schedule: "* * * * *"\n  ${more}\n  jobTemplate: { spec: { template: { spec: { containers: [{ image: "a:1"${container} }] } } } }\n`;
    const text = [
      cronJob("k-rests", "suspend: true"),
      "kind: Service\n",
      cronJob("k-mounts", "", ", volumeMounts: [{}]"),
    ].join("---\n");
    const baton = inFolder(t, { "all.yaml": text });

    const [dry, real] = [
      await baton("import kubernetes all.yaml --dry-run"),
      await baton("import kubernetes all.yaml"),
    ];

    assert.deepEqual([dry.exitCode, dry.exitCode === 0], [real.exitCode, false]);
    assert.match(real.stderr, /all.yaml:15:\d+: .*volumeMounts has no equivalent/);
    const schedules = await schedulesOf("k-");
    assert.deepEqual(
      schedules.map(({ name, pause, rule, lastAt }) => [name, pause?.reason, rule.startAt, lastAt]),
      [["k-rests", "suspended in Kubernetes", undefined, undefined]],
    );
  });

  it("of iCalendar give a calendar", async (t) => {
    const text =
      "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nDTSTART;VALUE=DATE:20271225\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    const baton = inFolder(t, { "holidays.ICS": Buffer.from(`\uFEFF${text}`, "utf16le") });

    const { stderr } = await baton("calendars apply holidays.ICS");
    await baton("calendars apply holidays.ICS --encoding utf-16le");

    assert.match(stderr, /line 1 is not UTF-8.*--encoding/);
    assert.deepEqual(await client.calendars.list(), [{ name: "holidays", dates: ["2027-12-25"] }]);
  });
});
