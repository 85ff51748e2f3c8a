import path from "node:path";

import type { Home } from "@baton/sdk";
import { Argument, Command, InvalidArgumentError } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { note, writeJson, writeLine } from "../output/output.ts";
import type { Column } from "../output/table.ts";
import { haproxyConfig } from "../../proxy/haproxy.ts";
import { nginxConfig } from "../../proxy/nginx.ts";
import { hasHostName, planProxy, type Upstreams } from "../../proxy/proxy-plan.ts";
import { tableCommand } from "../resource-commands.ts";

interface ProxyFlags extends ClientFlags {
  readonly http: Upstreams;
  readonly grpc?: Upstreams;
  readonly listenHttp: string;
  readonly listenGrpc: string;
  readonly listenCertFile?: string;
  readonly upstreamCaFile?: string;
  readonly resolver?: string;
}

const CONFIGS = { nginx: nginxConfig, haproxy: haproxyConfig };
const PORT_MAX = 65_535;

const COLUMNS: readonly Column<Home>[] = [
  { head: "NAMESPACE", cell: ({ namespace }) => namespace },
  { head: "HOME", cell: ({ installation }) => installation },
];

/** `baton homes` */
export function createCommand(): Command {
  const list = tableCommand("list", "Lists the home of each namespace.", {
    read: (client) => client.homes.list(),
    columns: COLUMNS,
    none: "This is a single installation, which needs no homes.",
  });
  return new Command("homes")
    .description("Spreads namespaces over several installations.")
    .addCommand(list, { isDefault: true })
    .addCommand(assignCommand())
    .addCommand(proxyCommand());
}

function assignCommand(): Command {
  return clientCommand("assign", "Gives a new namespace its permanent home.")
    .argument("<namespace>", "a namespace that is not in use yet")
    .argument("<installation>", "the BATON_INSTALLATION of its home")
    .action(async (namespace: string, installation: string, flags: ClientFlags) => {
      const home = await useClient(flags, (client) => client.homes.assign(namespace, installation));
      if (flags.json) return writeJson(home);
      note(
        `The home of ${namespace} is ${installation}. Update the proxy with \`baton homes proxy\`.`,
      );
    });
}

function proxyCommand(): Command {
  return clientCommand(
    "proxy",
    "Prints the configuration of a proxy that serves all installations at one address.",
  )
    .addArgument(new Argument("<program>", "the proxy").choices(Object.keys(CONFIGS)))
    .requiredOption(
      "--http <name=host:port>",
      "an installation's HTTP addresses, separated by commas; once for each",
      parseUpstream,
    )
    .option(
      "--grpc <name=host:port>",
      "the same for gRPC; without it, clients and workers use the proxy's URL",
      parseUpstream,
    )
    .option(
      "--listen-http <host:port>",
      "where the proxy takes HTTP",
      parseAddress,
      "127.0.0.1:8080",
    )
    .option("--listen-grpc <host:port>", "where it takes gRPC", parseAddress, "127.0.0.1:9000")
    .option(
      "--listen-cert-file <file>",
      "serve TLS with the certificate and key in this PEM file",
      parseFile,
    )
    .option(
      "--upstream-ca-file <file>",
      "reach the servers by TLS, and verify them with this CA",
      parseFile,
    )
    .option(
      "--resolver <address:port>",
      "a DNS server, by which the proxy follows changes of the servers' addresses; nginx needs 1.27.3 or newer",
      parseAddress,
    )
    .action(async (program: keyof typeof CONFIGS, flags: ProxyFlags) => {
      const plan = planProxy(await useClient(flags, (client) => client.homes.list()), {
        http: { address: flags.listenHttp, upstreams: flags.http },
        grpc: flags.grpc && { address: flags.listenGrpc, upstreams: flags.grpc },
        certificateFile: flags.listenCertFile,
        caFile: flags.upstreamCaFile,
        resolver: flags.resolver,
      });
      const servers = [...flags.http.values(), ...(flags.grpc?.values() ?? [])].flat();
      if (flags.resolver === undefined && servers.some(hasHostName))
        note(
          "The proxy resolves host names only when it starts or reloads. If their addresses can change, add --resolver.",
        );
      const config = CONFIGS[program](plan);
      await (flags.json ? writeJson({ config }) : writeLine(config.trimEnd()));
    });
}

function parseUpstream(text: string, before: Upstreams | undefined): Upstreams {
  const [, name, addresses] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || addresses === undefined)
    throw new InvalidArgumentError(
      "Expected an installation and its addresses, such as east=baton-1:8080,baton-2:8080.",
    );
  return new Map(before).set(name, [
    ...(before?.get(name) ?? []),
    ...addresses.split(",").map(parseAddress),
  ]);
}

function parseAddress(text: string): string {
  const port = Number(/^(?:[\w.-]+|\[[\da-f:.]+\]):(\d+)$/i.exec(text.trim())?.[1]);
  if (port >= 1 && port <= PORT_MAX) return text.trim();
  throw new InvalidArgumentError("Expected host:port, without a scheme.");
}

/** Both proxies expand variables within quotes, and run in a directory of their own. */
function parseFile(text: string): string {
  const file = path.posix.resolve(text);
  if (text !== "" && !/["$\\\p{Cc}]/u.test(file)) return file;
  throw new InvalidArgumentError('Expected a path without ", $, \\ or control characters.');
}
