/** What all commands share that talk to a server. */
import {
  type Codec,
  createClient,
  type Client,
  type ConnectionOptions,
  type TlsOptions,
} from "@baton/sdk";
import { Command, Option } from "commander";

import { readJson } from "../base/json/exact-json.ts";
import { SHARED_GROUP } from "./help-groups.ts";
import { warningLogger } from "./output/warnings.ts";
import { apiKeyFor } from "./saved-keys.ts";

/** Options of {@link withConnectionOptions}. */
export interface ConnectionFlags {
  readonly address: string;
  readonly namespace: string;
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly proxy?: string;
  /** Lines of the form `Name: value` or `@file`. */
  readonly gatewayHeader?: string;
}

/** Options of {@link withClientOptions}. */
export interface ClientFlags extends ConnectionFlags {
  readonly json?: true;
  /** The command computes with payloads, so no placeholder may stand for an encrypted one. */
  readonly needsValues?: true;
}

const ADDRESS_DEFAULT = "localhost:9000";
const NAMESPACE_DEFAULT = "default";
/** The length of a restart of the server; a person who waits longer believes that the command hangs. */
const CONNECT_TIMEOUT_MS = 3_000;

/** Adds `--address`, `--namespace`, the files for TLS, and the options for proxies and gateways. */
export function withConnectionOptions(command: Command): Command {
  const options = [
    new Option(
      "--address <host:port>",
      "URL or gRPC address of a server, or several addresses, separated by commas",
    )
      .env("BATON_ADDRESS")
      .default(ADDRESS_DEFAULT)
      // An empty variable counts as absent.
      .argParser((text) => (text === "" ? ADDRESS_DEFAULT : text)),
    new Option("--namespace <name>", "namespace of the jobs, queues, tasks and workers")
      .env("BATON_NAMESPACE")
      .default(NAMESPACE_DEFAULT)
      .argParser((text) => (text === "" ? NAMESPACE_DEFAULT : text)),
    new Option("--ca-file <file>", "use TLS, and trust servers that this CA has signed").env(
      "BATON_CA_FILE",
    ),
    new Option("--cert-file <file>", "client certificate, for servers that ask for one").env(
      "BATON_CERT_FILE",
    ),
    new Option("--key-file <file>", "private key of the client certificate").env("BATON_KEY_FILE"),
    // The SDK reads and checks both variables. Commander's errors would quote a password.
    new Option("--proxy <url>", "HTTP proxy, or false, or auto; overrides BATON_PROXY"),
    new Option(
      "--gateway-header <header>",
      '"Name: value" or @file, for a gateway with its own login; repeatable; overrides BATON_GATEWAY_HEADERS',
    ).argParser((line, earlier: string | undefined) => `${earlier ?? ""}${line}\n`),
  ];
  for (const option of options) command.addOption(option.helpGroup(SHARED_GROUP));
  return command;
}

/** The options of the SDK that say how a server is reached. */
export function networkOf(
  flags: Partial<ConnectionFlags>,
): Pick<ConnectionOptions, "tls" | "proxy" | "gatewayHeaders"> {
  return {
    tls: tlsOf(flags),
    proxy: flags.proxy || undefined,
    gatewayHeaders: flags.gatewayHeader,
  };
}

/** The files for TLS that options name. Undefined: the SDK decides. */
function tlsOf({ caFile, certFile, keyFile }: Partial<ConnectionFlags>): TlsOptions | undefined {
  return (caFile || certFile || keyFile) === undefined
    ? undefined
    : {
        caFile: caFile || undefined,
        certFile: certFile || undefined,
        keyFile: keyFile || undefined,
      };
}

/** Adds `--address`, `--namespace` and `--json`. */
export function withClientOptions(command: Command): Command {
  return withConnectionOptions(command).addOption(
    new Option("--json", "print JSON: one document, or one line per item of a stream").helpGroup(
      SHARED_GROUP,
    ),
  );
}

/** A command that calls a server, with the options of {@link withClientOptions}. */
export function clientCommand(name: string, description: string): Command {
  return withClientOptions(new Command(name).description(description));
}

/** Lets an operator who has no keys see everything else of a job or run. */
const WITHOUT_KEYS: Codec = {
  decode: (_encoded, keyId) => Buffer.from(`"[encrypted with key ${keyId}; set BATON_CODEC_KEYS]"`),
  encode: (json) => json,
  fingerprint: (json) => json,
};

/**
 * Runs `work` with a client and closes it.
 *
 * @param connectTimeoutMs how long to wait for a server that cannot be reached
 * @param timeoutMs of each call, with its retries; absent: the default of the SDK
 */
export async function useClient<Result>(
  flags: ClientFlags,
  work: (client: Client) => Promise<Result>,
  connectTimeoutMs = CONNECT_TIMEOUT_MS,
  timeoutMs?: number,
): Promise<Result> {
  const { address, namespace } = flags;
  const options = {
    address,
    namespace,
    apiKey: await apiKeyFor(address),
    ...networkOf(flags),
    showsStoredInputs: true,
    connectTimeoutMs,
    timeoutMs,
    logger: warningLogger,
    parseJson: readJson,
    codec:
      process.env["BATON_CODEC_KEYS"] ||
      (flags.needsValues || ("wait" in flags && flags.wait) ? undefined : WITHOUT_KEYS),
  };
  const client = createClient(options);
  try {
    return await work(client);
  } finally {
    client.close();
  }
}
