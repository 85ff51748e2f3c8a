/** Programs from conda-forge that Debian lacks. They are installed with micromamba, once for each user. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";

const PACKAGES = {
  actionlint: "actionlint",
  coredns: "coredns",
  "docker-compose": "docker-compose",
  etcd: "etcd",
  helm: "kubernetes-helm",
  "kube-apiserver": "kubernetes-server",
  "kube-controller-manager": "kubernetes-server",
  "kube-proxy": "kubernetes-server",
  "kube-scheduler": "kubernetes-server",
  kubectl: "kubernetes-client",
  kubelet: "kubernetes-server",
  weed: "seaweedfs",
} as const;

export type CondaProgram = keyof typeof PACKAGES;

const CACHE = path.join(homedir(), ".cache", "baton-test", "conda");
/** With the wait for other test files that install. */
const INSTALL_MS_MAX = 10 * 60_000;
/** The marker comes last, so an interrupted installation is repeated. */
const INSTALL = `test -e "$1/installed" || { rm -rf "$1" &&
  micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$1" "$2" && touch "$1/installed"; }`;

/** @returns why tests that need these programs are skipped */
export function lacksCondaPrograms(...programs: readonly CondaProgram[]): string | false {
  if (programs.every(isInstalled) || spawnSync("micromamba", ["--version"]).status === 0) {
    return false;
  }
  return `micromamba is not installed; it is needed to install ${programs.join(", ")}`;
}

/** Installs a program if it is missing. Test processes take turns. @returns its path */
export function condaProgram(program: CondaProgram): string {
  if (!isInstalled(program)) {
    mkdirSync(CACHE, { recursive: true });
    const { status, stderr, error } = spawnSync(
      "flock",
      [CACHE, "sh", "-c", INSTALL, "sh", prefix(program), PACKAGES[program]],
      { encoding: "utf8", timeout: INSTALL_MS_MAX },
    );
    assert.equal(status, 0, `Cannot install ${program}: ${error?.message ?? stderr}`);
  }
  return path.join(prefix(program), "bin", program);
}

function isInstalled(program: CondaProgram): boolean {
  return existsSync(path.join(prefix(program), "installed"));
}

function prefix(program: CondaProgram): string {
  return path.join(CACHE, PACKAGES[program]);
}
