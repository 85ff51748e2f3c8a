/** Keeps the credentials that a server sends off the network, unless they are encrypted or the operator has consented. */
import { AppError } from "../base/errors.ts";
import { isLoopback, type Config } from "./config.ts";

/** Whether a credential may go to a host without TLS. @param host also as in a URL, such as `[::1]` */
export function maySendUnencrypted(
  { allowsUnencrypted }: Pick<Config, "allowsUnencrypted">,
  host: string,
): boolean {
  return allowsUnencrypted || isLoopback(host.replace(/^\[(.*)\]$/, "$1").toLowerCase());
}

type SenderConfig = Pick<Config, "allowsUnencrypted" | "kafka" | "amqpUrl" | "nats" | "published">;

interface PlainCredential {
  readonly setting: string;
  readonly hosts: readonly string[];
  readonly remedy: string;
}

/** @throws AppError invalid_config */
export function refuseUnencryptedCredentials(config: SenderConfig): void {
  for (const { setting, hosts, remedy } of plainCredentials(config)) {
    const host = hosts.find((one) => !maySendUnencrypted(config, one));
    if (host === undefined) continue;
    throw new AppError(
      "invalid_config",
      `The credential in ${setting} would go to ${host} unencrypted. ${remedy} If a service mesh or a private network ` +
        "protects the connection, set BATON_ALLOW_UNENCRYPTED=true instead.",
    );
  }
}

function* plainCredentials({
  kafka,
  amqpUrl,
  nats,
  published,
}: SenderConfig): Generator<PlainCredential> {
  // SCRAM counts too: a recorded exchange lets an eavesdropper guess the password offline.
  if (kafka?.username !== undefined && !kafka.isTls) {
    const hosts = kafka.brokers.map((broker) => broker.replace(/:\d+$/, ""));
    yield { setting: "BATON_KAFKA_PASSWORD", hosts, remedy: "Set BATON_KAFKA_TLS=true." };
  }
  const amqp = URL.parse(amqpUrl ?? "");
  if (amqp?.protocol === "amqp:" && amqp.password !== "")
    yield { setting: "BATON_AMQP_URL", hosts: [amqp.hostname], remedy: "Use an amqps URL." };
  // The first URL has the credential for all servers, and one tls URL makes all connections use TLS.
  const servers = (nats?.urls ?? []).map((url) => new URL(url));
  if ((servers[0]?.username ?? "") !== "" && servers.every(({ protocol }) => protocol !== "tls:")) {
    const hosts = servers.map(({ hostname }) => hostname);
    yield { setting: "BATON_NATS_URL", hosts, remedy: "Use tls URLs." };
  }
  if (published.listenerHeader !== undefined) {
    const hosts = [published.workflowListener, published.taskListener]
      .flatMap((listener) => URL.parse(listener ?? "") ?? [])
      .filter(({ protocol }) => protocol === "http:")
      .map(({ hostname }) => hostname);
    yield { setting: "BATON_CONDUCTOR_LISTENER_HEADER", hosts, remedy: "Use https listeners." };
  }
}
