/**
 * Sends the connections of a gRPC channel through forward proxies, with the CONNECT of grpc-js.
 *
 * grpc-js takes the target of CONNECT from an option, so a channel could reach only one server. The balancer of this file is the usual
 * `pick_first`, but sets that option for each address, so that a channel with several servers still moves on when one is gone.
 */
import { unescape } from "node:querystring";

import { type ChannelOptions, experimental } from "@grpc/grpc-js";

import { trusted } from "../base/trusted.ts";
import { proxyFor } from "./proxy-rules.ts";
import { PROXIES, ownTarget, type Proxies, type ProxyRoute } from "./several-servers.ts";

const BALANCER = "baton_proxies";

/**
 * The target and the further options of a channel. Undefined if all servers are reached directly.
 *
 * @param servers each is `host:port`
 * @throws BatonError invalid_argument
 */
export function throughProxies(
  servers: readonly string[],
  scheme: "http" | "https",
  option: string | false | undefined,
): { readonly target: string; readonly options: ChannelOptions } | undefined {
  const routes = new Map<string, ProxyRoute>();
  for (const server of servers) {
    const proxy = proxyFor(server, scheme, option);
    if (proxy !== undefined) routes.set(server, routeOf(server, new URL(proxy)));
  }
  if (routes.size === 0) return undefined;
  if (!experimental.isLoadBalancerNameRegistered(BALANCER))
    experimental.registerLoadBalancerType(BALANCER, ProxyBalancer, ProxyBalancerConfig);
  const proxies: Proxies = (server) => routes.get(server);
  return {
    target: ownTarget(servers.join(",")),
    options: {
      [PROXIES]: proxies,
      "grpc.service_config": JSON.stringify({ loadBalancingConfig: [{ [BALANCER]: {} }] }),
    },
  };
}

class ProxyBalancer extends experimental.ChildLoadBalancerHandler {
  constructor(channel: experimental.ChannelControlHelper) {
    super(
      experimental.createChildChannelControlHelper(channel, {
        createSubchannel: (address, options) => {
          const proxies: Proxies = trusted(options[PROXIES]);
          const route = proxies(experimental.subchannelAddressToString(address));
          return channel.createSubchannel(route?.address ?? address, {
            ...options,
            ...route?.options,
          });
        },
      }),
    );
  }

  override updateAddressList(
    endpoints: experimental.StatusOr<experimental.Endpoint[]>,
    _config: experimental.TypedLoadBalancingConfig,
    options: ChannelOptions,
    note: string,
  ): boolean {
    const pickFirst = experimental.parseLoadBalancingConfig({ pick_first: {} });
    return super.updateAddressList(endpoints, pickFirst, options, note);
  }
}

class ProxyBalancerConfig implements experimental.TypedLoadBalancingConfig {
  static createFromJson(): ProxyBalancerConfig {
    return new ProxyBalancerConfig();
  }

  getLoadBalancerName(): string {
    return BALANCER;
  }

  toJsonObject(): object {
    return { [BALANCER]: {} };
  }
}

function routeOf(server: string, { hostname, port, username, password }: URL): ProxyRoute {
  // GRPC_TRACE prints options as JSON, which would show the password in a string. grpc-js passes the value to `Buffer.from`.
  const bytes = Buffer.from(unescape(`${username}:${password}`));
  const login: string = trusted(Object.assign(bytes, { toJSON: () => "hidden" }));
  return {
    address: { host: hostname.replaceAll(/[[\]]/g, ""), port: Number(port || 80) },
    options: {
      "grpc.http_connect_target": `dns:${server}`,
      ...(username + password !== "" && { "grpc.http_connect_creds": login }),
    },
  };
}
