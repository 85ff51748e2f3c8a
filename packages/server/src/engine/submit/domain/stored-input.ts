/** Keeps the text of a submitted input from naming secrets. */
import { readJson } from "../../../base/json/exact-json.ts";
import { escapeReferences, mayNameSecrets } from "../../../base/secret-text.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";

/** A printable ASCII character that is written as an escape. `&`, `<` and `>` are left out, because Go's JSON writes them so. */
const ESCAPED_ASCII = /\\u00(?!26|3[ce])[2-7]/i;

/**
 * Gives a job's input its stored form, unless the caller has done so and says that by `fillSecrets`. Otherwise a visitor who types
 * `${secret.mail-key}` into a form would have that secret filled in.
 */
export function withStoredInput(spec: JobSpec): JobSpec {
  if (spec.fillSecrets === true) return spec;
  // `\u0024{secret.a}` names no secret as it stands, but would once a plugin or the dashboard has parsed the input and written it again.
  const json = ESCAPED_ASCII.test(spec.input) ? JSON.stringify(readJson(spec.input)) : spec.input;
  return mayNameSecrets(json) ? { ...spec, input: escapeReferences(json) } : spec;
}
