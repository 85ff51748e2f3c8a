import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { withoutReferences } from "./imported-schedule.ts";
import { AS_CRON, readCrontab as readLines, type CrontabOptions } from "./crontab.ts";

function readCrontab(text: string, options: CrontabOptions) {
  const { lines, warnings } = readLines(text, options);
  const schedules = lines.map(({ entry: { name, rule, policy, job } }) => ({
    name,
    ...rule,
    ...policy,
    ...job,
  }));
  return { schedules, warnings };
}

const USER: CrontabOptions = { isSystem: undefined, prefix: "" };

/** The shell's part of each schedule. */
function commandsOf(text: string, options = USER): readonly unknown[] {
  return readCrontab(text, options).schedules.map(({ input }) => input);
}

const shell = (line: string, more: object = {}): object => ({
  timeoutMs: 86_400_000,
  keepsBackground: true,
  command: "/bin/sh",
  args: ["-c", withoutReferences(AS_CRON) + line],
  ...more,
});

describe("readCrontab", () => {
  it("takes fields, macros and the command, and leaves out comments", () => {
    const { schedules, warnings } = readCrontab(
      "# nightly\n\n0 3 * * 1-5 /opt/backup.sh --full\n@Daily  date\n",
      USER,
    );

    assert.deepEqual(warnings, []);
    assert.deepEqual(
      schedules.map(({ name, cron, overlap, catchUp }) => [name, cron, overlap, catchUp]),
      [
        ["backup.sh", "0 3 * * 1-5", "allow", "none"],
        ["date", "@daily", "allow", "none"],
      ],
    );
  });

  it("gives the lines below an environment line its value", () => {
    const text = 'SHELL=/bin/bash\n* * * * * a\nHOME = "/home/me"\nMAILTO=x\n* * * * * b';

    assert.deepEqual(commandsOf(text), [
      { ...shell("a"), command: "/bin/bash" },
      { ...shell("b"), command: "/bin/bash", env: { HOME: "/home/me" } },
    ]);
  });

  it("reads the time zone of the lines below CRON_TZ", () => {
    const { schedules } = readCrontab("0 1 * * * a\nCRON_TZ=Europe/Lisbon\n0 1 * * * b", USER);

    assert.deepEqual(
      schedules.map((schedule) => schedule.timeZone),
      [undefined, "Europe/Lisbon"],
    );
  });

  it("ends the command at the first %, and gives the rest to its standard input", () => {
    assert.deepEqual(commandsOf("* * * * * mail -s 100\\% me%Hello,%world"), [
      shell("mail -s 100% me", { stdin: "Hello,\nworld\n" }),
    ]);
  });

  it("keeps the shell's own references", () => {
    assert.deepEqual(commandsOf("* * * * * echo ${HOME} $PATH"), [shell("echo $${HOME} $PATH")]);
  });

  it("reads the user column of system crontabs", () => {
    const options = { ...USER, isSystem: true };
    const { schedules, warnings } = readCrontab(
      "17 * * * * root run-parts /etc/cron.hourly\n5 * * * * www-data php a.php",
      options,
    );

    assert.deepEqual(
      schedules.map(({ name }) => name),
      ["run-parts-cron.hourly", "php-a.php"],
    );
    assert.deepEqual(warnings, [
      "line 1: runs as the worker's user, not as root",
      "line 2: runs as the worker's user, not as www-data",
    ]);
  });

  it("refuses a line for which there can be no schedule", () => {
    const { problems } = readLines("0 3 * * * /opt/backup\n@REBOOT /bin/start\n", USER);

    assert.deepEqual(
      problems.map(({ line }) => line),
      [2],
    );
    assert.match(problems[0]?.message ?? "", /^@reboot has no time/);
  });

  it("reports a line that it cannot read as a problem", () => {
    const { problems } = readLines("0 3 * * * /opt/backup\n0 4 * * /opt/payouts\n", USER);

    assert.deepEqual(
      problems.map(({ line }) => line),
      [2],
    );
  });

  const doubts = {
    "30 2 * * * root /usr/bin/backup": /line 1: names a user, so this is read as a system crontab/,
    "30 2 * * * deploy /usr/bin/backup": /line 1: if deploy is a user .* --system/,
    "* * * * * * * echo hi": /line 1: has more than five fields/,
    "MAILTO=ops@example.com": /line 1: MAILTO: no mail is sent/,
    "TZ=Asia/Tokyo": /line 1: TZ: .* CRON_TZ does/,
    'MAILTO=""\n30 2 * * * php /usr/bin/backup': /^$/,
  };
  for (const [text, warning] of Object.entries(doubts)) {
    it(`says what it makes of ${JSON.stringify(text)}`, () => {
      assert.match(readCrontab(text, USER).warnings.join("\n"), warning);
    });
  }
});
