/** Converts the manifest in a worker's hello to the engine's type. */
import type { Manifest } from "@baton/sdk/contract";
import { RESTART_GRACE_MS_MAX } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { problemAt, show } from "../../../base/names.ts";
import { itsName } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import {
  targetOf,
  type SentDeclaration,
  type SentManifest,
} from "../../../engine/deployments/domain/manifest.ts";
import { specOf } from "../app-events/app-events.ts";
import { scheduleFromMessage } from "../schedules/schedule-message.ts";
import { definitionOf } from "../../../requests/run-request.ts";

/** Bounds the cost of an election, which reads the outlines of all manifests that have workers. */
const DECLARATIONS_MAX = 50_000;

/** @throws AppError invalid_argument */
export function manifestFromMessage(message: Manifest, payloadBytesMax: number): SentManifest {
  const { source, version, codeVersion, databaseSchema, workflows, subscriptions, schedules } =
    message;
  const count = workflows.length + subscriptions.length + schedules.length;
  if (count > DECLARATIONS_MAX)
    throw new AppError(
      "invalid_argument",
      `A manifest can have at most ${DECLARATIONS_MAX} workflows, subscriptions and schedules, got ${count}.`,
    );
  const declarations = [
    ...workflows.map(({ name, definition, removedSteps }): SentDeclaration => ({
      kind: "workflow",
      name,
      target: targetOf({ workflow: name }),
      read: () => ({ definition: namedDefinition(name, definition), removedSteps }),
    })),
    ...subscriptions.map((spec): SentDeclaration => ({
      kind: "subscription",
      name: spec.event,
      target: targetOf(spec.target ?? spec),
      read: () => specOf(spec),
    })),
    ...schedules.map((spec): SentDeclaration => ({
      kind: "schedule",
      name: spec.name,
      target: targetOf({ task: spec.job?.task }),
      read: () => scheduleFromMessage(spec, payloadBytesMax),
    })),
  ];
  const prunes = (["task", "subscription", "schedule"] as const).filter((part) =>
    message.prunes.includes(part),
  );
  const { restartGraceMs } = message;
  if (restartGraceMs !== undefined && (restartGraceMs < 0 || restartGraceMs > RESTART_GRACE_MS_MAX))
    refuse(
      problemAt(
        "restartGraceMs",
        `must be from 0 to ${RESTART_GRACE_MS_MAX}, got ${restartGraceMs}`,
      ),
    );
  return {
    source,
    version,
    codeVersion,
    origin: "whole",
    prunes,
    databaseSchema,
    restartGraceMs,
    declarations,
  };
}

function namedDefinition(name: string, text: string): unknown {
  const definition = definitionOf(text);
  if (itsName(definition) === name) return definition;
  throw new AppError(
    "invalid_argument",
    `The definition of the workflow ${show(name)} must have that name.`,
  );
}
