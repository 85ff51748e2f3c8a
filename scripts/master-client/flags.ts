/** The flags of `bin/client`. They have the syntax of Go's flag package: `-name value`, `-name=value`, and the same with two dashes. */
import { parseArgs } from "node:util";

const ACTIONS = ["submit", "status", "list", "cancel"] as const;

const OPTIONS = {
  addr: { type: "string", default: "localhost:9000" },
  action: { type: "string", default: "submit" },
  job: { type: "string", default: "" },
  type: { type: "string", default: "image_processing" },
  payload: { type: "string", default: "test data" },
  timeout: { type: "string", default: "0" },
  token: { type: "string", default: "" },
  "ca-cert": { type: "string", default: "" },
  cert: { type: "string", default: "" },
  key: { type: "string", default: "" },
  "insecure-skip-verify": { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

export const USAGE = `Usage: bin/client [flags]

  -addr HOST:PORT        the server's gRPC address (default: ${OPTIONS.addr.default})
  -action NAME           ${ACTIONS.join(", ")} (default: ${OPTIONS.action.default})
  -type TASK             task of a new job (default: ${OPTIONS.type.default})
  -payload TEXT          input of a new job (default: "${OPTIONS.payload.default}")
  -timeout SECONDS       timeout of each attempt; 0 uses the task's limit (default: 0)
  -job ID                the job for status and cancel
  -token TEXT            an API key or a JWT
  -ca-cert FILE          use TLS, and trust this authority
  -cert FILE, -key FILE  use TLS, with this client certificate
  -insecure-skip-verify  use TLS, and accept any certificate of the server`;

/** A mistake in the command line. */
export class UsageError extends Error {}

export type Flags = ReturnType<typeof readFlags>;

/** @throws UsageError */
export function readFlags(words: readonly string[]) {
  const { values } = parseArgs({ args: inNodeSyntax(words), options: OPTIONS });
  const action = ACTIONS.find((one) => one === values.action);
  if (action === undefined)
    throw new UsageError(`-action must be one of ${ACTIONS.join(", ")}, got "${values.action}".`);
  if ((action === "status" || action === "cancel") && values.job === "")
    throw new UsageError(`-action ${action} needs the job's id in -job.`);
  if (!/^\d{1,15}$/.test(values.timeout))
    throw new UsageError(`-timeout must be a whole number of seconds, got "${values.timeout}".`);
  if ((values.cert === "") !== (values.key === ""))
    throw new UsageError("A client certificate needs both -cert and -key.");
  return { ...values, action, timeoutSeconds: Number(values.timeout) };
}

/** Joins each flag with its value, which may itself begin with a dash. */
function inNodeSyntax(words: readonly string[]): string[] {
  const joined: string[] = [];
  const rest = words.values();
  for (const word of rest) {
    const [, given, value] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const [name, option] =
      Object.entries(OPTIONS).find(([one]) => one === (given === "h" ? "help" : given)) ?? [];
    if (option === undefined) throw new UsageError(`Expected a flag, got "${word}".`);
    if (option.type === "string") {
      const text = value ?? rest.next().value;
      if (text === undefined) throw new UsageError(`-${name} needs a value.`);
      joined.push(`--${name}=${text}`);
    } else if (/^(?:1|t|true)$/i.test(value ?? "true")) joined.push(`--${name}`);
    else if (!/^(?:0|f|false)$/i.test(value ?? ""))
      throw new UsageError(`-${name} must be true or false, got "${value}".`);
  }
  return joined;
}
