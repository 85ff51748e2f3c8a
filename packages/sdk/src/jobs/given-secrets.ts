/**
 * Keeps the secrets of a handler's job out of the jobs that the handler submits, with any client. The handler sees the plain values, so a
 * follow-up job would otherwise store them unencrypted.
 */
import { AsyncLocalStorage } from "node:async_hooks";

import { refuse } from "../base/errors.ts";
import { redactJson, Redactor, type RedactedValue } from "../base/redactor.ts";
import { secret } from "../base/secret.ts";
import { shown } from "../base/shown.ts";
import type { JobSpec } from "../gen/baton/v1/job.ts";
import { isJson } from "./from-wire.ts";

/** The attempt whose handler submits a job. */
export interface SecretHolder {
  readonly namespace: string;
  readonly job: { readonly secrets?: { readonly secrets: readonly RedactedValue[] } | undefined };
}

/** A registered symbol, because a task's bundle can have its own copy of this package beside the worker's. */
const KEY = Symbol.for("@baton/sdk secret holder");
const registry: typeof globalThis & { [KEY]?: AsyncLocalStorage<SecretHolder> } = globalThis;
const holders = (registry[KEY] ??= new AsyncLocalStorage());

/** Runs a handler, so that all clients in its async context know the secrets of its job. */
export function holdingSecrets<Result>(holder: SecretHolder, handler: () => Result): Result {
  return holder.job.secrets === undefined ? handler() : holders.run(holder, handler);
}

/**
 * Puts `secret(name)` in place of each value that the calling handler was given.
 *
 * @param namespace of the new job
 * @throws BatonError invalid_argument
 */
export function withoutGivenSecrets(spec: JobSpec, namespace: string): JobSpec {
  const holder = holders.getStore();
  if (holder === undefined || !isJson(spec.inputContentType || undefined)) return spec;
  const tagged = (holder.job.secrets?.secrets ?? []).map(({ name, value }) => ({
    ...{ name, value },
    reference: secret(name),
  }));
  const given = String(spec.input);
  const input = redactJson(given, new Redactor(tagged).input);
  if (input === given) return spec;
  // Secrets belong to a namespace. In another namespace, the reference would name a different secret, or none.
  if (namespace !== holder.namespace) {
    refuse(
      `cannot pass a secret of the namespace ${shown(holder.namespace)} to a job in ${shown(namespace)}; ` +
        "save the secret there too, and pass secret(name)",
    );
  }
  return { ...spec, input: Buffer.from(input) };
}
