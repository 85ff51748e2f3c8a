/** The JSON Schemas of definition files, which ship in `@baton/server` for editors. They are emitted from the schemas that read the files. */
import { z } from "zod";

import { configFileSchema } from "../../packages/server/src/config/config-schema.ts";
import { PolicyFile } from "../../packages/server/src/config/policy-file.ts";
import {
  BUILT_IN_CHANNELS,
  COMMON_FIELDS,
} from "../../packages/server/src/notifications/domain/channel-kinds.ts";
import {
  CHANNEL_KINDS,
  SECRET_FIELDS,
} from "../../packages/server/src/notifications/domain/channel.ts";
import { NotificationRule } from "../../packages/server/src/notifications/domain/notification-rule.ts";
import {
  CalendarsFile,
  SchedulesFile,
} from "../../packages/server/src/schedules/domain/schedules-file.ts";
import { workflowShape } from "../../packages/server/src/workflows/definitions/domain/read-definition.ts";

type Schema = z.core.JSONSchema.BaseSchema;

/** A file may leave out the secrets that the server has stored. */
const builtInChannels = CHANNEL_KINDS.map((kind) => {
  const { required = [] } = z.toJSONSchema(BUILT_IN_CHANNELS[kind], { io: "input" });
  return BUILT_IN_CHANNELS[kind].meta({
    required: required.filter((name) => !SECRET_FIELDS[kind].includes(name)),
  });
});
const PluginChannel = z.looseObject({
  kind: z
    .string()
    .meta({ description: "A kind that a plugin adds.", not: { enum: CHANNEL_KINDS } }),
  ...COMMON_FIELDS,
});
const ChannelsFile = z.strictObject({
  channels: z.array(z.union([...builtInChannels, PluginChannel])),
  rules: z.array(NotificationRule).optional(),
});

const STEPS_OR_FUNCTION = { anyOf: [{ required: ["steps"] }, { required: ["function"] }] };

const DURATION = {
  type: "string",
  pattern: "^[\\d.P]",
  description: "A duration such as 90s or 1h30m.",
};

/** Each `…Ms` property also takes text, and has a twin without the suffix. */
function withDurations(_key: string, schema: Schema | null): Schema | null {
  const durations = Object.entries(schema?.properties ?? {}).flatMap(([name, property]) => {
    if (!name.endsWith("Ms") || typeof property === "boolean") return [];
    const { description, ...number } = property;
    return [
      [name, { description, anyOf: [number, DURATION] }],
      [name.slice(0, -2), { ...DURATION, description }],
    ] as const;
  });
  if (schema === null || durations.length === 0) return schema;
  const properties = Object.assign({ ...schema.properties }, Object.fromEntries<object>(durations));
  const required = schema.required?.filter((name) => !name.endsWith("Ms"));
  return { ...schema, properties, ...(required && { required }) };
}

function schemaOf(shape: z.ZodType): Schema {
  const { allOf, ...schema } = z.toJSONSchema(shape, { io: "input", target: "draft-7" });
  // A schema that contains itself is only a reference. The root needs its own properties, to get `$schema` among them.
  const root = allOf?.[0]?.$ref?.split("/").at(-1);
  const definitions = z
    .record(z.string(), z.looseObject({}))
    .optional()
    .parse(schema["definitions"]);
  return { ...(root !== undefined && definitions?.[root]), ...schema };
}

/** The text of each file, by its path in the repository. */
export function fileSchemas(): ReadonlyMap<string, string> {
  const schemas: Readonly<Record<string, { readonly properties?: object | undefined }>> = {
    workflow: { ...schemaOf(workflowShape(Infinity)), ...STEPS_OR_FUNCTION },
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
      return [
        `packages/server/schemas/${name}.json`,
        `${JSON.stringify(whole, withDurations, 2)}\n`,
      ];
    }),
  );
}
