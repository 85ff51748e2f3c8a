/** A real HAProxy in front of the servers, set up as a typical load balancer. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import path from "node:path";

import {
  freePorts,
  isServing,
  startInBackground,
  stopInBackground,
  untilReady,
} from "@baton/server/internal";

import type { OwnCluster } from "../faults.ts";

export interface Haproxy extends AsyncDisposable {
  /** `http://host:port` */
  readonly origin: string;
}

/** The name of its process in the directory of the cluster. */
export const HAPROXY = "haproxy";
/** HAProxy drops a server after four failed checks, so within 8 s. `BATON_STOP_DELAY_MS` must cover that. */
export const STOP_DELAY_MS = 10_000;
export const USUAL_CHECKS = "inter 2s fall 4 rise 1";
/** HAProxy drops a server within 10 s, and lets it back in 10 to 15 s after it is ready, which is longer than a lease. */
export const SLOW_CHECKS = "inter 5s fall 2 rise 3";
const STOP_MS_MAX = 10_000;

/** Undefined where it is not installed. Debian keeps it outside the search path of ordinary users. */
export function haproxyProgram(): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(path.delimiter), "/usr/sbin"];
  return folders.map((folder) => path.join(folder, HAPROXY)).find((file) => existsSync(file));
}

/** @param checks the options of the health checks */
export async function startHaproxy(
  program: string,
  { directory, origins }: Pick<OwnCluster, "directory" | "origins">,
  checks: string,
): Promise<Haproxy> {
  const [port] = await freePorts(1);
  const lines = [
    "listen baton",
    "mode http",
    `bind 127.0.0.1:${port}`,
    "timeout connect 5s",
    "timeout client 1h",
    "timeout server 1h",
    // The hardest case: a server that has sent its workers away has the fewest connections, and gets them all back.
    "balance leastconn",
    "option httpchk GET /ready",
    ...origins.map(
      (origin, index) => `server server-${index + 1} ${new URL(origin).host} check ${checks}`,
    ),
  ];
  const file = path.join(directory, `${HAPROXY}.conf`);
  await writeFile(file, `${lines.join("\n  ")}\n`);
  const words = ["-db", "-n", "400", "-f", file];
  const started = await startInBackground(directory, {
    name: HAPROXY,
    program,
    arguments: words,
    environment: {},
  });
  const origin = `http://127.0.0.1:${port}`;
  await untilReady(started, HAPROXY, () => isServing(`${origin}/ready`));
  return {
    origin,
    [Symbol.asyncDispose]: async () =>
      void (await stopInBackground(directory, HAPROXY, STOP_MS_MAX)),
  };
}
