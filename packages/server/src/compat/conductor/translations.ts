/**
 * Connects Conductor's rules to workflows. Only this file imports `legacy/`, which is frozen: it serves the executions that 0.1.0
 * (schema 0075) has started on definitions translated into steps, and their children.
 */
import { CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT } from "../../base/limits.ts";
import type { Config } from "../../config/config.ts";
import type { Translations } from "../../workflows/definitions/domain/dialect.ts";
import type { Interpreter } from "../../workflows/interpreters/domain/interpreter.ts";
import { outputOf, plainTasks, type Execution, type ExecutionFacts } from "./domain/execution.ts";
import { isBranch, outlineOf, translateGiven } from "./domain/given-workflow.ts";
import { knownDefinition } from "./domain/known-definition.ts";
import { NO_PUBLISHING } from "./domain/published.ts";
import { publishingOf } from "./events/publisher.ts";
import { decide } from "./interpreter/interpreter.ts";
import { dialectOf } from "./legacy/dialect.ts";
import { ExecutionReader } from "./legacy/execution-reader.ts";
import { legacyCall, legacyScript } from "./legacy/legacy-call.ts";
import { findByLegacyPath } from "./legacy/legacy-json-path.ts";

export const CONDUCTOR_TRANSLATIONS: Translations = {
  dialectOf,
  outlineOf,
  translateChild: (given) => {
    const translated = translateGiven(given);
    if (translated.kind === "problems") return translated;
    return { kind: "workflow", definition: translated.definition, isBranch: isBranch(given) };
  },
};

/** Variables of the server that begin so are those of `${workflow.env.NAME}`. Workflows see no others. */
const EXPOSED = "CONDUCTOR_ENV_";

export function conductorTranslations(
  config: Config | undefined,
  variables: Readonly<Record<string, string | undefined>>,
): Translations {
  const exposed = Object.entries(variables).flatMap(([name, value]) =>
    name.startsWith(EXPOSED) && value !== undefined
      ? [[name.slice(EXPOSED.length), value] as const]
      : [],
  );
  const options = {
    publishing: config ? publishingOf(config) : NO_PUBLISHING,
    environment: new Map(exposed),
    legacy: { call: legacyCall, script: legacyScript, findByPath: findByLegacyPath },
  };
  const interpreter: Interpreter = {
    payloadBytesMax: config?.conductorPayloadBytesMax ?? CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT,
    canRun: ({ origin }) => knownDefinition(origin) !== undefined,
    decide: (host, events) => decide(host, events, options),
  };
  return { ...CONDUCTOR_TRANSLATIONS, interpreter };
}

/** The tasks and the output of a run without a journal. */
export function executionOf(facts: ExecutionFacts): Execution {
  const definition = knownDefinition(facts.run.origin);
  if (definition === undefined) return { tasks: plainTasks(facts), output: outputOf(facts.run) };
  return new ExecutionReader(facts, definition).read();
}
