/** Builds deploy/Dockerfile without an image registry, on a base that is made like the official image of Node. */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { cp, mkdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";

import { ensureSite } from "../../scripts/site/ensure-site.ts";
import { lacksPodman, type Podman } from "../a-podman.ts";
import { lacksProgram } from "../debian-program.ts";
import { ROOT } from "./documented.ts";

const run = promisify(execFile);
const output = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: "utf8" }).trim();

const DEBOOTSTRAP = "/usr/sbin/debootstrap";
const SUITE = "bookworm";
const CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt";

/** Debian with Node, npm and the user `node`. */
export const BASE_IMAGE = "localhost/base";

/** Installs what is needed where that is possible. @returns why tests are skipped */
export function lacksImageTools(): string | false {
  return lacksPodman() || lacksProgram(DEBOOTSTRAP, "debootstrap");
}

/** Builds {@link BASE_IMAGE}, and on it the image `baton`. */
export async function buildImage(podman: Podman): Promise<void> {
  // The image then takes it from the context, and the run builds it only once.
  await ensureSite();
  const options = await prepareImageBuild(podman);
  await podman.cli(
    "build",
    `--file=${ROOT}/deploy/Dockerfile`,
    "--tag=baton",
    "--layers=false",
    ...options,
    ROOT,
  );
}

/** Builds {@link BASE_IMAGE}. @returns the options with which `podman build` uses it */
export async function prepareImageBuild(podman: Podman): Promise<readonly string[]> {
  const variables = "ENV=PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  await podman.cli("import", "--change", variables, await baseArchive(), BASE_IMAGE);
  return [
    `--build-arg=BASE_IMAGE=${BASE_IMAGE}`,
    "--pull=never",
    "--network=host",
    ...(await registryMounts(podman.directory)),
  ];
}

/** Made once for each version of Node. */
async function baseArchive(): Promise<string> {
  const archive = path.join(homedir(), `.cache/baton-test/${SUITE}-node-${process.version}.tar`);
  if (existsSync(archive)) return archive;
  const root = `${archive}.${process.pid}`;
  await mkdir(root, { recursive: true });
  // The mounts of debootstrap end with its namespace.
  await run("unshare", [
    "--mount",
    DEBOOTSTRAP,
    "--variant=minbase",
    "--include=libatomic1",
    SUITE,
    root,
    debianMirror(),
  ]);
  await run("chroot", [root, "/usr/sbin/useradd", "--uid=1000", "--create-home", "node"]);
  await cp(process.execPath, `${root}/usr/local/bin/node`);
  const npm = path.resolve(realpathSync(output("sh", "-c", "command -v npm")), "../..");
  await cp(npm, `${root}/usr/local/lib/node_modules/npm`, { recursive: true });
  await symlink("../lib/node_modules/npm/bin/npm-cli.js", `${root}/usr/local/bin/npm`);
  const omitted = ["var/cache/apt/archives/*.deb", "var/lib/apt/lists/*", "var/log/*"]
    .concat("etc/apt/sources.list", "etc/resolv.conf")
    .map((pattern) => `--exclude=./${pattern}`);
  await run("tar", ["--create", `--file=${root}.tar`, `--directory=${root}`, ...omitted, "."]);
  await rename(`${root}.tar`, archive);
  await rm(root, { recursive: true });
  return archive;
}

/** Gives the build this machine's package registries, proxies and certificates. Mounts do not stay in an image. */
async function registryMounts(directory: string): Promise<readonly string[]> {
  const npmSettings = ["registry", "proxy", "https-proxy", "noproxy"]
    .map((key) => `${key}=${output("npm", "config", "get", key)}`)
    .filter((line) => !/=(null)?$/.test(line));
  const aptProxies = output("apt-config", "dump").match(/^Acquire::https?::Proxy.*/gm) ?? [];
  const files = {
    "/root/.npmrc": [...npmSettings, "cafile=/run/certificates", "cache=/run/npm"],
    "/etc/apt/sources.list": [`deb ${debianMirror()} ${SUITE} main`],
    "/etc/apt/apt.conf": [...aptProxies, 'Acquire::https::CaInfo "/run/certificates";'],
  };
  const certificates = process.env["NODE_EXTRA_CA_CERTS"] ?? CERTIFICATES;
  const mounts = [
    `--volume=${certificates}:/run/certificates:ro`,
    // An overlay: the build reads npm's cache and does not change it.
    `--volume=${output("npm", "config", "get", "cache")}:/run/npm:O`,
  ];
  for (const [target, lines] of Object.entries(files)) {
    const file = path.join(directory, path.basename(target));
    await writeFile(file, `${lines.join("\n")}\n`);
    mounts.push(`--volume=${file}:${target}:ro`);
  }
  return mounts;
}

function debianMirror(): string {
  const sources = output("apt-get", "update", "--print-uris");
  // Repositories of other vendors have no suite for updates.
  const [, mirror] = /^'(\S+)\/dists\/\w+-updates\/InRelease'/m.exec(sources) ?? [];
  assert.ok(mirror !== undefined, `Expected a Debian mirror among apt's sources:\n${sources}`);
  return mirror;
}
