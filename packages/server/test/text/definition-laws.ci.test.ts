/** What holds for every kind of definition, on samples with seeded changes. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { Ajv } from "ajv";
import * as fc from "fast-check";
import type { z } from "zod";

import { isJsonObject, readJson } from "../../src/base/json/exact-json.ts";
import { readShape } from "../../src/base/shape/read-shape.ts";
import { PolicyFile } from "../../src/config/policy-file.ts";
import { checkChannel } from "../../src/notifications/domain/channel.ts";
import { NotificationRule } from "../../src/notifications/domain/notification-rule.ts";
import { CalendarsFile, SchedulesFile } from "../../src/schedules/domain/schedules-file.ts";
import { checkWorkflow } from "../../src/workflows/definitions/domain/check-workflow.ts";
import { readDefinition } from "../../src/workflows/definitions/domain/read-definition.ts";
import * as samples from "./sample-definitions.ts";

interface Kind {
  readonly schema: string;
  readonly valid: readonly unknown[];
  /** Undefined: refused. */
  readonly read: (value: unknown) => unknown;
  readonly inFile?: (value: unknown) => unknown;
}

const readerOf = (shape: z.ZodType<object>) => (value: unknown) => readShape(shape, value).value;

const KINDS: Readonly<Record<string, Kind>> = {
  workflows: {
    schema: "workflow",
    valid: samples.WORKFLOWS,
    read: (value) => {
      const checked = checkWorkflow(value);
      return checked.kind === "definition" ? checked.definition : undefined;
    },
  },
  schedules: {
    schema: "schedules",
    valid: samples.SCHEDULES.map((one) => ({ calendars: [], schedules: [one] })),
    read: readerOf(SchedulesFile),
  },
  calendars: {
    schema: "calendars",
    valid: [{ calendars: [samples.CALENDAR] }],
    read: readerOf(CalendarsFile),
  },
  channels: {
    schema: "channels",
    valid: samples.CHANNELS,
    read: (value) => {
      const checked = checkChannel(value, "channel", new Map());
      return checked.kind === "channel" ? checked.channel : undefined;
    },
    inFile: (channel) => ({ channels: [channel] }),
  },
  "notification rules": {
    schema: "channels",
    valid: [samples.NOTIFICATION_RULE],
    read: readerOf(NotificationRule),
    inFile: (rule) => ({ channels: [], rules: [rule] }),
  },
  policies: { schema: "policy", valid: [samples.POLICY], read: readerOf(PolicyFile) },
};

const REPLACEMENTS = [undefined, null, "", "5m", "x", 0, -1, 1.5, 1e12, true, [], [1], {}];

/** A copy in which one value, at any depth, is another. */
function changed(sample: unknown, place: number, replacement: unknown): unknown {
  const text = JSON.stringify(sample);
  let left = place % text.split(/[,[{]/).length;
  return JSON.parse(text, (_key, value: unknown) => (left-- === 0 ? replacement : value));
}

/** A copy with its fields in reverse order. The order of steps, cases and inputs is the author's. */
function reversed(sample: unknown): unknown {
  return JSON.parse(JSON.stringify(sample), (key, value: unknown) =>
    isJsonObject(value) && !["steps", "cases", "input"].includes(key)
      ? Object.fromEntries(Object.entries(value).reverse())
      : value,
  );
}

for (const [name, { schema, valid, read, inFile }] of Object.entries(KINDS)) {
  describe(name, () => {
    it("are read in the order in which releases have stored them", () => {
      for (const sample of valid)
        assert.equal(JSON.stringify(read(reversed(sample))), JSON.stringify(sample));
    });

    it("are refused, or read as something that their JSON Schema accepts", async () => {
      const file = new URL(`../../schemas/${schema}.json`, import.meta.url);
      const fits = new Ajv({ strict: false }).compile(JSON.parse(readFileSync(file, "utf8")));
      const changes = fc.tuple(
        fc.constantFrom(...valid),
        fc.nat(),
        fc.constantFrom<unknown>(...REPLACEMENTS),
      );

      const accepted = (await fc.sample(changes, { seed: 1, numRuns: 300 })).flatMap(
        (change) => read(changed(...change)) ?? [],
      );

      assert.ok(accepted.length > 10);
      for (const value of accepted)
        assert.ok(fits(inFile?.(value) ?? value), JSON.stringify([value, fits.errors]));
    });
  });
}

describe("a workflow", () => {
  it("may have the fields of translations only if it is one", () => {
    const inner = { one: { pass: 1, permissive: true } };
    const native = { name: "w", steps: { group: { steps: inner } }, origin: 1 };

    assert.partialDeepStrictEqual(checkWorkflow(native), {
      problems: [{ field: "origin" }, { field: "steps.group.steps.one.permissive" }],
    });
    assert.equal(checkWorkflow({ ...native, dialect: "conductor" }).kind, "definition");
  });

  it("keeps the key __proto__ and all digits of its payloads", () => {
    const text =
      '{"name":"w","steps":{"__proto__":{"set":{"__proto__":12345678901234567890,"__proto___":1.0}}}}';

    assert.equal(JSON.stringify(readDefinition(readJson(text)).definition), text);
  });

  it("has at most 20 blocks inside of each other", () => {
    const block = (depth: number): object => ({
      steps: { a: depth === 0 ? { pass: 1 } : block(depth - 1) },
    });

    const counts = [20, 21, 500].map(
      (depth) => readDefinition({ name: "w", ...block(depth) }).problems.length,
    );

    assert.deepEqual(counts, [0, 1, 1]);
  });

  it("is refused with more problems than fit on the stack", () => {
    const steps = { a: { pass: 1, needs: Array.from({ length: 150_000 }, () => 1) } };

    assert.equal(checkWorkflow({ name: "w", steps }).kind, "problems");
  });
});

describe("a file of schedules", () => {
  it("does not take 0 slots for the default", () => {
    const entry = { name: "a", rule: {}, job: { task: "t", slots: 0 } };

    const { problems } = readShape(SchedulesFile, { schedules: [entry] });

    assert.match(JSON.stringify(problems), /job\.slots/);
  });

  it("may have empty lists, which hide no other problem", () => {
    const entry = { name: "a", rule: { every: "5m", at: [] }, job: { task: "t", tags: [] } };
    const read = (one: object) =>
      readShape(SchedulesFile, { schedules: [one] }, { allowsEmptyLists: true }).value?.schedules;

    assert.deepEqual(read(entry), [entry]);
    assert.equal(read({ ...entry, policy: { overlap: "never" } }), undefined);
  });
});
