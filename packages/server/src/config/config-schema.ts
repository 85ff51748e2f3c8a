/** The JSON Schema of configuration files, from the table of settings. */
import { z } from "zod";

import { keyOf, settingDocs, Settings } from "./settings.ts";
import { OTHER_GROUPS } from "./other-keys.ts";

const OF_WORKERS = {
  worker_slots: {
    description: "Number of concurrent jobs per worker.",
    ...{ type: "integer", minimum: 1, maximum: 10_000, default: 10 },
  },
  worker_drain_timeout_ms: {
    description: "How long running jobs of a worker can continue after a stop request.",
    ...{ type: ["integer", "string"], minimum: 0 },
  },
};

/** For editors: it knows the keys, their types and bounds. The server checks more. */
export function configFileSchema(): object {
  const { properties = {} } = z.toJSONSchema(Settings, { io: "input" });
  const defaults = new Map(settingDocs().map((doc) => [doc.name, doc.defaultText]));
  const settings = Object.entries(properties).flatMap(([name, schema]) =>
    typeof schema === "boolean" || name === "BATON_CONFIG_FILE"
      ? []
      : [[keyOf(name), inFile(schema, defaults.get(name) ?? "")] as const],
  );
  const description = "Settings of other schedulers, see docs/compatibility.md.";
  const groups = OTHER_GROUPS.map(
    (group) => [group, { type: "object", deprecated: true, description }] as const,
  );
  return {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    title: "Settings of a Baton server",
    type: "object",
    additionalProperties: false,
    properties: { ...Object.fromEntries<object>([...settings, ...groups]), ...OF_WORKERS },
  };
}

/** Variables are texts; a file has numbers and truth values, too. */
function inFile(schema: Readonly<Record<string, unknown>>, defaultText: string): object {
  const { otherKeys: _keys, isSecret: _secret, isReloadable: _reloadable, ...known } = schema;
  const { enum: choices, default: _default, ...rest } = known;
  if (Array.isArray(choices) && choices.join() === "true,false") {
    return { ...rest, type: "boolean", default: defaultText === "true" };
  }
  if (defaultText === "") return known;
  return { ...known, default: /^\d+$/.test(defaultText) ? Number(defaultText) : defaultText };
}
