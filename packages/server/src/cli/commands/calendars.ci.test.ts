import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aServer, runCli, type CliOptions, type CliResult } from "../../../test/cli.ts";
import { suiteCleanup } from "../../../test/suite.ts";

describe("baton calendars", () => {
  const cleanup = suiteCleanup();
  let address = "";
  before(async () => {
    ({ address } = await aServer(cleanup));
  });
  const baton = (args: readonly string[], options: CliOptions = {}): Promise<CliResult> =>
    runCli(cleanup, args, { ...options, env: { BATON_ADDRESS: address } });
  const apply = (...calendars: readonly object[]): Promise<CliResult> =>
    baton(["calendars", "apply", "-"], { input: JSON.stringify({ calendars }) });

  it("applies a file, and lists and shows what it says", async () => {
    const applied = await apply(
      { name: "holidays", dates: ["2027-03-26"], yearlyDates: ["12-25"] },
      { name: "office-hours", weekdays: ["monday", "friday"], hours: [9, 10, 11, 14] },
    );

    const listed = await baton(["calendars"]);
    const shown = await baton(["calendars", "show", "holidays", "--json"]);

    assert.equal(applied.exitCode, 0);
    assert.match(listed.stdout, /^holidays +12-25, 2027-03-26 +all$/m);
    assert.match(listed.stdout, /^office-hours +monday, friday +09:00-11:59, 14:00-14:59$/m);
    assert.deepEqual(JSON.parse(shown.stdout), {
      name: "holidays",
      dates: ["2027-03-26"],
      yearlyDates: ["12-25"],
    });
  });

  it("deletes a calendar only when no schedule uses it", async () => {
    await apply({ name: "used", weekdays: ["sunday"] }, { name: "unused", weekdays: ["sunday"] });
    await baton(["schedules", "put", "report", "mail", "--cron", "@daily", "--leave-out", "used"]);

    const refused = await baton(["calendars", "delete", "used"]);
    const deleted = await baton(["calendars", "delete", "unused"]);
    const missing = await baton(["calendars", "show", "unused"]);

    assert.equal(refused.exitCode, 7);
    assert.match(refused.stderr, /Cannot delete calendar "used": report uses it\./);
    assert.equal(deleted.exitCode, 0);
    assert.equal(missing.exitCode, 6);
  });

  it("names the field of a calendar that is wrong", async () => {
    const { exitCode, stderr } = await apply({ name: "odd", dates: ["2027-02-30"] });

    assert.equal(exitCode, 2);
    assert.match(
      stderr,
      /-:1:38: calendars\[0\]\.dates\[0\] must be a date like 2026-12-25, got "?2027-02-30/,
    );
  });
});
