/** Debian's Podman with storage, settings and a socket of its own. It shares nothing with the containers of the machine. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { installPackage } from "../packages/server/test/install-package.ts";
import type { Stage } from "./stage.ts";
import { until } from "./until.ts";

const run = promisify(execFile);

const PODMAN = "/usr/bin/podman";
const BUSYBOX = "/bin/busybox";
/** A file of each Debian package. */
const PACKAGES = {
  runc: "/usr/sbin/runc",
  podman: PODMAN,
  "busybox-static": "/var/lib/dpkg/info/busybox-static.list",
};
/** The longest command builds an image. */
const COMMAND_MS_MAX = 20 * 60_000;

/** BusyBox alone, in `/bin`. Its default command is `sh`. */
export const BUSYBOX_IMAGE = "localhost/busybox:latest";

export interface Podman {
  /** The temporary folder with everything. */
  readonly directory: string;
  /** Path of the Unix socket of `podman system service`. */
  readonly socket: string;
  /** The variables with which a `podman` process uses this storage. */
  readonly environment: Readonly<Record<string, string>>;
  /** Runs the CLI against this storage. @returns stdout, trimmed @throws Error with stderr unless it exits with 0 */
  readonly cli: (...args: readonly string[]) => Promise<string>;
}

/** Installs it where that is possible. @returns why tests are skipped */
export function lacksPodman(): string | false {
  if (process.getuid?.() !== 0) return "the tests with Podman need root on Linux";
  for (const [name, file] of Object.entries(PACKAGES)) {
    if (!existsSync(file)) installPackage(name);
    if (!existsSync(file)) return `${name} is not installed: apt-get install ${name}`;
  }
  return readFileSync("/proc/self/mounts", "utf8").includes(" cgroup")
    ? false
    : "containers need cgroups, and none are mounted";
}

/** Starts the service, with `BUSYBOX_IMAGE`. Containers have no network. Registries on 127.0.0.1 need no TLS. */
export async function aPodman(stage: Pick<Stage, "after">): Promise<Podman> {
  // Podman refuses a run root of more than 50 characters.
  const directory = await mkdtemp(path.join(tmpdir(), "baton-podman-"));
  stage.after(() => removeWithMounts(directory));
  const environment = await writeSettings(directory);
  const cli = async (...args: readonly string[]): Promise<string> => {
    // Not the option `timeout`: Podman exits with 0 at SIGTERM, which would count as success.
    const signal = AbortSignal.timeout(COMMAND_MS_MAX);
    const options = { env: environment, signal, maxBuffer: 64 * 1024 * 1024 };
    return (await run(PODMAN, args, options)).stdout.trim();
  };
  stage.after(() => cli("rm", "--all", "--force", "--time", "0"));
  const changes = ["--change", "CMD=sh", "--change", "ENV=PATH=/bin"];
  await cli("import", ...changes, await busyboxArchive(directory), BUSYBOX_IMAGE);

  const socket = path.join(directory, "podman.sock");
  const service = spawn(PODMAN, ["system", "service", "--time", "0", `unix://${socket}`], {
    env: environment,
    // conmon leaves a file `oom` in its working directory.
    cwd: directory,
    stdio: "ignore",
  });
  const exited = once(service, "exit");
  stage.after(() => (service.kill("SIGKILL") ? exited : undefined));
  await until("Podman's socket", 60_000, () => {
    assert.equal(service.exitCode, null, "podman system service has ended");
    return existsSync(socket) || undefined;
  });
  return { directory, socket, environment, cli };
}

async function writeSettings(directory: string): Promise<Record<string, string>> {
  // runc, cgroupfs and low ulimits also work in a sandbox without systemd and CAP_SYS_RESOURCE.
  const files = {
    CONTAINERS_CONF: `
      [containers]
      netns = "none"
      default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
      log_driver = "k8s-file"
      [engine]
      runtime = "runc"
      cgroup_manager = "cgroupfs"
      events_logger = "file"
      lock_type = "file"
      tmp_dir = "${directory}/tmp"
      image_copy_tmp_dir = "${directory}"
      [network]
      network_config_dir = "${directory}/networks"`,
    CONTAINERS_STORAGE_CONF: `
      [storage]
      driver = "overlay"
      graphroot = "${directory}/storage"
      runroot = "${directory}/run"`,
    CONTAINERS_REGISTRIES_CONF: `
      [[registry]]
      location = "127.0.0.1"
      insecure = true
      [[registry]]
      location = "docker.io"
      blocked = true`,
    REGISTRY_AUTH_FILE: "{}",
  };
  const environment: Record<string, string> = {
    PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
    HOME: directory,
  };
  for (const [name, content] of Object.entries(files)) {
    environment[name] = path.join(directory, name.toLowerCase());
    await writeFile(environment[name], content);
  }
  return environment;
}

async function busyboxArchive(directory: string): Promise<string> {
  const root = path.join(directory, "busybox");
  await mkdir(path.join(root, "bin"), { recursive: true });
  await mkdir(path.join(root, "tmp"));
  await copyFile(BUSYBOX, path.join(root, "bin/busybox"));
  const applets = (await run(BUSYBOX, ["--list"])).stdout.trim().split("\n");
  for (const applet of applets.filter((name) => name !== "busybox")) {
    await symlink("busybox", path.join(root, "bin", applet));
  }
  await run("tar", ["--create", "--file", `${root}.tar`, "--directory", root, "."]);
  return `${root}.tar`;
}

async function removeWithMounts(directory: string): Promise<void> {
  const mounts = (await readFile("/proc/self/mounts", "utf8"))
    .split("\n")
    .map((line) => line.split(" ")[1] ?? "")
    .filter((target) => target.startsWith(`${directory}/`));
  // Podman's own cleanup process may unmount one first; `rm` fails for one that stays.
  for (const target of mounts.reverse()) await run("umount", ["--lazy", target]).catch(() => {});
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
}
