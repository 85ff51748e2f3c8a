/** The JSON Schemas of definition files, which ship in `@baton/server` for editors. */
import { z } from "zod";

import { CalendarsFile, SchedulesFile } from "../../packages/server/src/cli/input/file-shapes.ts";
import { configFileSchema } from "../../packages/server/src/config/config-schema.ts";
import { CHANNEL_FIELDS } from "../../packages/server/src/notifications/domain/channel.ts";
import {
  EXPECT_FIELDS,
  NOTIFICATION_EVENTS,
  type RULE_FIELDS,
} from "../../packages/server/src/notifications/domain/notification-rule.ts";
import { WorkflowFile } from "./workflow-schema.ts";

const texts = z.array(z.string());
const RULE: Readonly<Record<(typeof RULE_FIELDS)[number], z.ZodType>> = {
  name: z.string(),
  events: z.array(z.enum(NOTIFICATION_EVENTS)),
  expect: z
    .strictObject(Object.fromEntries(EXPECT_FIELDS.map((name) => [name, z.int()])))
    .partial(),
  tasks: texts,
  queues: texts,
  schedules: texts,
  workflows: texts,
  workers: texts,
  channels: texts,
  groupMs: z.int(),
  repeatMs: z.int(),
  isUrgent: z.boolean(),
  title: z.string(),
  text: z.string(),
};
const Channel = z.looseObject({
  name: z.string(),
  kind: z.union([
    z.enum(Object.keys(CHANNEL_FIELDS)),
    z.string().describe("A kind that a plugin adds."),
  ]),
  quietHours: z
    .strictObject({ from: z.string(), to: z.string(), timeZone: z.string().optional() })
    .optional(),
  ...Object.fromEntries(
    Object.values(CHANNEL_FIELDS).flatMap((names) =>
      names.map((name) => [name, z.unknown().optional()]),
    ),
  ),
});
const ChannelsFile = z.strictObject({
  channels: z.array(Channel),
  rules: z
    .array(z.strictObject(RULE).partial().extend({ name: z.string(), channels: texts }))
    .optional(),
});

const granted = { description: z.string().optional(), permissions: texts };
const PolicyFile = z.strictObject({
  roles: z.array(z.strictObject({ name: z.string(), ...granted })),
  policies: z.array(z.strictObject({ method: z.string(), ...granted })).optional(),
});

const DURATION = {
  type: "string",
  pattern: "^[\\d.P]",
  description: "A duration such as 90s or 1h30m.",
};

/** Each `…Ms` property also takes text, and has a twin without the suffix. */
function schemaOf(shape: z.ZodType): z.core.JSONSchema.BaseSchema {
  return z.toJSONSchema(shape, {
    io: "input",
    target: "draft-7",
    override: ({ jsonSchema: schema }) => {
      if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
      if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
      for (const [name, property] of Object.entries(schema.properties ?? {})) {
        if (!name.endsWith("Ms") || typeof property === "boolean") continue;
        const { description } = property;
        const either = { description, anyOf: [{ type: "integer" }, DURATION] };
        Object.assign(schema.properties ?? {}, {
          [name]: either,
          [name.slice(0, -2)]: { ...DURATION, description },
        });
        if (schema.required?.includes(name))
          schema.required = schema.required.filter((one) => one !== name);
      }
    },
  });
}

/** The text of each file, by its path in the repository. */
export function fileSchemas(): ReadonlyMap<string, string> {
  const schemas: Readonly<Record<string, { readonly properties?: object | undefined }>> = {
    workflow: schemaOf(WorkflowFile),
    schedules: schemaOf(SchedulesFile),
    calendars: schemaOf(CalendarsFile),
    channels: schemaOf(ChannelsFile),
    policy: schemaOf(PolicyFile),
    config: configFileSchema(),
  };
  return new Map(
    Object.entries(schemas).map(([name, schema]) => {
      const whole = {
        ...schema,
        properties: { $schema: { type: "string" }, ...schema.properties },
      };
      return [`packages/server/schemas/${name}.json`, `${JSON.stringify(whole, undefined, 2)}\n`];
    }),
  );
}
