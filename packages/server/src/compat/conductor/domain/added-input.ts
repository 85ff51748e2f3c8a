/** The members that Baton, like Conductor, adds to the input of a workflow. */
import { isJsonObject } from "../../../base/json/exact-json.ts";

/** A schedule adds these at each tick. @param cron the schedule's first line, with its time zone */
export function tickMembers(schedule: string, cron: string): object {
  return {
    _startedByScheduler: schedule,
    _scheduledTime: "${tick.nominalMs}",
    _executedTime: "${tick.firedMs}",
    _executionId: "${tick.id}",
    _schedulerCron: cron,
  };
}

/** A parent adds this member to the input of a sub-workflow that has an inline definition. */
export const SYSTEM_METADATA = "_systemMetadata";

const ADDED = `^(${[...Object.keys(tickMembers("", "")), SYSTEM_METADATA].join("|")})$`;

/** Lets a schema of a workflow's input accept the added members. A schema that forbids unknown members would otherwise refuse every tick. */
export function allowingAdded(schema: object): object {
  if (!("additionalProperties" in schema || "unevaluatedProperties" in schema)) return schema;
  const patterns = "patternProperties" in schema ? schema.patternProperties : {};
  return isJsonObject(patterns)
    ? { ...schema, patternProperties: { ...patterns, [ADDED]: true } }
    : schema;
}
