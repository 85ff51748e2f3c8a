/** `baton schedules` and `baton import` against one server without workers. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aServer, runCli, type CliOptions, type CliResult } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";

describe("baton schedules", () => {
  const cleanup = suiteCleanup();
  let address = "";
  before(async () => {
    ({ address } = await aServer(cleanup));
  });
  const baton = (args: readonly string[], options: CliOptions = {}): Promise<CliResult> =>
    runCli(cleanup, args, { ...options, env: { BATON_ADDRESS: address } });

  it("makes a schedule, and warns that no worker has its task", async () => {
    const rule = ["--cron", "0 9 * * 1-5", "--time-zone", "Europe/Lisbon"];

    const { exitCode, stdout } = await baton(["schedules", "put", "report", "mail", ...rule]);

    assert.equal(exitCode, 0);
    assert.match(stdout, /^when +every weekday at 09:00, Europe\/Lisbon$/m);
    assert.match(stdout, /^warning +No worker has registered the task "mail" yet\.$/m);
  });

  it("names every problem of a rule at once", async () => {
    const rule = ["--cron", "61 * * * *", "--time-zone", "Europe/Lisbn"];

    const { exitCode, stderr } = await baton(["schedules", "put", "bad", "mail", ...rule]);

    assert.equal(exitCode, 2);
    assert.match(stderr, /did you mean Europe\/Lisbon\?.*; .*minute must be from 0 to 59, got 61/);
  });

  it("refuses an option of a rule that would have no effect", async () => {
    const put = ["put", "ignored", "mail", "--cron", "0 9 * * *"];

    for (const [words, message] of [
      [[...put, "--anchor-at", "2027-01-01T00:00:00Z"], /--anchor-at needs --every/],
      [[...put, "--custom-options", "{}"], /--custom-options needs --custom/],
      [[...put, "--next-day"], /--next-day needs --leave-out or --keep/],
      [["preview", "report", "--time-zone", "Asia/Tokyo"], /got both/],
    ] as const) {
      const { exitCode, stderr } = await baton(["schedules", ...words]);

      assert.equal(exitCode, 2);
      assert.match(stderr, message);
    }
  });

  it("marks clock changes in a preview", async () => {
    const rule = ["--cron", "30 2 * * *", "--time-zone", "Europe/Berlin"];
    const range = ["--from", "2027-03-27T12:00:00Z", "--limit", "2"];

    const { stdout } = await baton(["schedules", "preview", ...rule, ...range]);

    assert.match(stdout, /^Sun 2027-03-28 03:00:00 \+02:00 .* 02:30:00: clocks skip this time$/m);
    assert.match(stdout, /^Mon 2027-03-29 02:30:00 \+02:00 /m);
  });

  it("applies a file, changes nothing the second time, and prunes what is gone", async () => {
    const schedule = (name: string) => ({ name, rule: { cron: "@daily" }, job: { task: "mail" } });
    const apply = async (names: readonly string[], ...flags: readonly string[]) => {
      const input = JSON.stringify({ schedules: names.map(schedule) });
      const args = ["schedules", "apply", "-", "--source", "team", "--json", ...flags];
      return (await baton(args, { input })).stdout;
    };

    const results = [
      await apply(["a", "b"]),
      await apply(["a", "b"]),
      await apply(["a"], "--prune"),
    ];

    const items = (...pairs: readonly (readonly [string, string])[]) =>
      `${JSON.stringify({ items: pairs.map(([name, result]) => ({ name, result })) })}\n`;
    assert.deepEqual(results, [
      items(["a", "created"], ["b", "created"]),
      items(["a", "unchanged"], ["b", "unchanged"]),
      items(["a", "unchanged"], ["b", "removed"]),
    ]);
  });

  it("names the fields of a file that are wrong", async () => {
    const job = { task: "mail" };
    const input = JSON.stringify({
      schedules: [
        { name: "a", rule: { cron: 5 }, job },
        { name: "b", rule: { cron: "@daily", tickCount: "3" }, job, jobs: [] },
      ],
    });

    const { exitCode, stderr } = await baton(["schedules", "apply", "-"], { input });

    assert.equal(exitCode, 2);
    assert.match(stderr, /schedules\[0\]\.rule\.cron must be text or a list, got 5/);
    assert.match(stderr, /schedules\[1\]\.rule\.tickCount must be a whole number .*, got "3"/);
    assert.match(stderr, /schedules\[1\]\.jobs is not a known field/);
  });

  it("imports a crontab, and says which worker can run it", async () => {
    const input = "HOME=/home/me\n0 3 * * * /opt/backup.sh\n";

    const { exitCode, stdout, stderr } = await baton(["import", "crontab", "-"], { input });

    assert.equal(exitCode, 0);
    assert.match(stdout, /^backup\.sh +on .* shell +every day at 03:00, UTC$/m);
    assert.match(stderr, /BATON_TASKS_SHELL_COMMANDS=\/bin\/sh BATON_TASKS_SHELL_ENVIRONMENT=HOME/);
  });
});
