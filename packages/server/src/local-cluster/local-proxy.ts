/** The proxy of a local cluster with several installations: HAProxy or nginx, whichever is installed. */
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";

import type { Home } from "@baton/sdk";

import { haproxyConfig } from "../proxy/haproxy.ts";
import { nginxConfig } from "../proxy/nginx.ts";
import { planProxy, type Listener, type ProxyPlan } from "../proxy/proxy-plan.ts";
import {
  logFileOf,
  pidInBackground,
  startInBackground,
  stopInBackground,
} from "./background-process.ts";
import type { ClusterProxy, ClusterServer } from "./cluster-plan.ts";
import type { ClusterProcess } from "./cluster-process.ts";
import { isServing, requirePortsOf, untilReady } from "./readiness.ts";
import { CliError } from "../base/shell/cli-error.ts";

interface ProxyProgram {
  readonly configOf: (plan: ProxyPlan) => string;
  readonly argumentsOf: (file: string) => readonly string[];
}

const STOP_MS_MAX = 10_000;
/** By default nginx makes these below /var, which needs root. */
const NGINX_FOLDERS = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
  (name) => `${name}_temp_path nginx;`,
);

/** How each runs as one process in the foreground. */
export const PROXY_PROGRAMS: Readonly<Record<"haproxy" | "nginx", ProxyProgram>> = {
  haproxy: {
    configOf: haproxyConfig,
    argumentsOf: (file) => ["-db", "-n", "400", "-f", file],
  },
  nginx: {
    configOf: (plan) =>
      `daemon off;\nmaster_process off;\npid nginx.pid;\nerror_log stderr;\nevents { worker_connections 1024; }\n` +
      `http {\naccess_log off;\n${NGINX_FOLDERS.join("\n")}\n${nginxConfig(plan)}}\n`,
    argumentsOf: (file) => ["-p", path.dirname(file), "-c", file],
  },
};

/** @throws CliError missing_program */
export function requireProxy(): ProxyProgram & { readonly program: string } {
  // Debian keeps both outside the search path of ordinary users.
  for (const folder of [...(process.env["PATH"] ?? "").split(path.delimiter), "/usr/sbin"])
    for (const [name, way] of Object.entries(PROXY_PROGRAMS))
      if (existsSync(path.join(folder, name))) return { ...way, program: path.join(folder, name) };
  throw new CliError(
    "missing_program",
    "Several installations need HAProxy or nginx. On Debian and Ubuntu: apt-get install haproxy. On macOS: brew install haproxy",
  );
}

/** A running one is replaced if its routes have changed. @throws CliError missing_program, address_in_use, start_failed */
export async function startProxy(
  directory: string,
  proxy: ClusterProxy,
  servers: readonly ClusterServer[],
  homes: readonly Home[],
): Promise<ClusterProcess> {
  const { name } = proxy;
  const { program, configOf, argumentsOf } = requireProxy();
  const groups = [...Map.groupBy(servers, ({ installation = "" }) => installation)];
  const listenerOf = (port: "httpPort" | "grpcPort"): Listener => ({
    address: `127.0.0.1:${proxy[port]}`,
    upstreams: new Map(
      groups.map(([group, own]) => [group, own.map((one) => `127.0.0.1:${one[port]}`)]),
    ),
  });
  const [http, grpc] = [listenerOf("httpPort"), listenerOf("grpcPort")];
  const config = configOf(planProxy(homes, { http, grpc }));
  const file = path.join(directory, `${name}.conf`);
  if ((await readFile(file, "utf8").catch(() => "")) !== config) {
    await stopInBackground(directory, name, STOP_MS_MAX);
    await writeFile(file, config);
  }
  const places = [`http://${http.address}/ui/`, `gRPC ${grpc.address}`, path.basename(program)];
  const shown = { name, places, logFile: logFileOf(directory, name) };
  const before = await pidInBackground(directory, name);
  if (before !== undefined) return { ...shown, pid: before, isOld: true };
  await requirePortsOf(proxy);
  const started = await startInBackground(directory, {
    name,
    program,
    arguments: argumentsOf(file),
    environment: {},
  });
  await untilReady(started, name, () => isServing(`http://${http.address}/health`));
  return { ...shown, pid: started.pid, isOld: false };
}
