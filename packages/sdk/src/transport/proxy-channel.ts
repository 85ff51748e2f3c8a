/**
 * Sends the connections of a gRPC channel through forward proxies.
 *
 * The balancer of this file is the usual `pick_first`, but connects to each server's proxy in place of the server. The credentials then ask
 * that proxy for the tunnel. The CONNECT of grpc-js is not used: it has no timeout, and leaves the socket of a refusal open without a
 * listener for errors, so a proxy that resets it would end the process.
 */
import { ChannelCredentials, type ChannelOptions, experimental } from "@grpc/grpc-js";

import { trusted } from "../base/trusted.ts";
import { askProxy } from "./http-route.ts";
import { proxyFor } from "./proxy-rules.ts";
import { PROXIES, ownTarget, type Proxies } from "./several-servers.ts";

const BALANCER = "baton_proxies";
/** Option of a subchannel that connects to a proxy: the server behind it, as `host:port`. */
const BEHIND_PROXY = "baton.behind_proxy";

/**
 * The target, the credentials and the further options of a channel. Undefined if all servers are reached directly.
 *
 * @param servers each is `host:port`
 * @throws BatonError invalid_argument
 */
export function throughProxies(
  servers: readonly string[],
  scheme: "http" | "https",
  option: string | false | undefined,
  credentials: ChannelCredentials,
):
  | {
      readonly target: string;
      readonly credentials: ChannelCredentials;
      readonly options: ChannelOptions;
    }
  | undefined {
  const routes = new Map<string, URL>();
  for (const server of servers) {
    const proxy = proxyFor(server, scheme, option);
    if (proxy !== undefined) routes.set(server, new URL(proxy));
  }
  if (routes.size === 0) return undefined;
  if (!experimental.isLoadBalancerNameRegistered(BALANCER))
    experimental.registerLoadBalancerType(BALANCER, ProxyBalancer, ProxyBalancerConfig);
  const proxies: Proxies = (server) => routes.get(server);
  return {
    target: ownTarget(servers.join(",")),
    credentials: new ProxyCredentials(credentials, routes),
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
          const server = experimental.subchannelAddressToString(address);
          const proxy = proxies(server);
          if (proxy === undefined) return channel.createSubchannel(address, options);
          const host = proxy.hostname.replaceAll(/[[\]]/g, "");
          return channel.createSubchannel(
            { host, port: Number(proxy.port || 80) },
            { ...options, [BEHIND_PROXY]: server },
          );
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

/* oxlint-disable no-underscore-dangle -- grpc-js names these methods. */
class ProxyCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials;
  readonly #routes: ReadonlyMap<string, URL>;

  constructor(inner: ChannelCredentials, routes: ReadonlyMap<string, URL>) {
    super();
    this.#inner = inner;
    this.#routes = routes;
  }

  _isSecure(): boolean {
    return this.#inner._isSecure();
  }

  _equals(other: ChannelCredentials): boolean {
    return (
      #inner in other &&
      this.#inner._equals(other.#inner) &&
      JSON.stringify([...this.#routes]) === JSON.stringify([...other.#routes])
    );
  }

  _createSecureConnector(
    ...parameters: Parameters<ChannelCredentials["_createSecureConnector"]>
  ): experimental.SecureConnector {
    const inner = this.#inner._createSecureConnector(...parameters);
    const server = String(parameters[1][BEHIND_PROXY]);
    const proxy = this.#routes.get(server);
    if (proxy === undefined) return inner;
    return {
      connect: async (socket) => inner.connect(await askProxy(proxy, server, socket)),
      waitForReady: () => inner.waitForReady(),
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => inner.destroy(),
    };
  }
}
