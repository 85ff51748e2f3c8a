/**
 * References to secrets stay references until a worker gets the job. Only those of definitions count, also after they have passed
 * through variables or sub-workflows: they carry a random seal of their execution, which text in an input lacks.
 */
import { randomUUID } from "node:crypto";

import { readJson } from "../../../base/json/exact-json.ts";
import { withoutReferences } from "../../../base/secret-text.ts";
import { Failure, type Execution } from "./execution.ts";

const SEALED = /\$\{workflow\.secrets\.([^{}#"\\\s]+)#([0-9a-f]{12})\}/g;
const BEGIN = "${workflow.secrets.";

export function sealOf({ given, memo }: Execution): string | undefined {
  return given.seal ?? memo.seal;
}

/** @throws Failure when the author of the definition could pass the value to a task that reveals it */
export function sealedReference(execution: Execution, name: string): string {
  if (execution.given.hasNoSecrets === true) {
    throw new Failure(
      "Cannot use a secret in a definition that came with the run, which could let its caller read the secret. Start a stored " +
        "workflow, or use a key with workflows:change.",
    );
  }
  execution.memo.seal = sealOf(execution) ?? randomUUID().slice(-12);
  return `${BEGIN}${name}#${execution.memo.seal}}`;
}

/** The input of a job, as JSON text, in which only sealed references name secrets. */
export function jobInput(execution: Execution, input: unknown): string {
  const text = JSON.stringify(input);
  const escaped = withoutReferences(input, text);
  return (escaped === input ? text : JSON.stringify(escaped)).replaceAll(
    SEALED,
    (whole, name: string, seal: string) =>
      seal === sealOf(execution) ? `\${secret.${name}}` : whole,
  );
}

/** A value as callers see it. */
export function unsealed(value: object): object {
  const text = JSON.stringify(value);
  if (!text.includes(BEGIN)) return value;
  return Object.assign(
    {},
    readJson(text.replaceAll(SEALED, (_, name: string) => `${BEGIN}${name}}`)),
  );
}
