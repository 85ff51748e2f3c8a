/**
 * A machine for a kubelet, made of namespaces for the network, mounts, processes and cgroups. It has no link to the outside. Its
 * first process ends with the test, even a killed one, and the kernel then removes all other processes, mounts and firewall rules.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

import { aProgramLog } from "../../../packages/server/test/program-log.ts";
import type { Host } from "../../a-kubernetes.ts";
import { lacksProgram } from "../../debian-program.ts";
import type { Stage } from "../../stage.ts";
import { until } from "../../until.ts";

export const ADDRESS = "10.1.0.1";
export const BRIDGE = "pods";
export const SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
const NAMESPACES = ["--net", "--mount", "--pid", "--cgroup", "--uts", "--ipc"];
/** A kubelet insists on these, but they have no namespace. It gets private files, and the real settings stay as they are. */
const KERNEL_SETTINGS = {
  "vm/overcommit_memory": 1,
  "vm/panic_on_oom": 0,
  "kernel/panic": 10,
  "kernel/panic_on_oops": 1,
  "kernel/keys/root_maxkeys": 1_000_000,
  "kernel/keys/root_maxbytes": 25_000_000,
};

export interface Machine extends Host {
  /** Has the same path inside and outside. */
  readonly directory: string;
  /** Writes a file into the directory, an object as JSON. @returns its path */
  readonly write: (name: string, content: string | object) => string;
  /** Starts a daemon. */
  readonly start: (program: string, args: readonly string[]) => void;
  /** @throws AssertionError with the log of a daemon that has ended */
  readonly assertRunning: () => void;
  /** Ends all its processes. */
  readonly halt: () => Promise<void>;
}

/** @returns why tests are skipped */
export function lacksMachine(): string | false {
  if (spawnSync("unshare", [...NAMESPACES, "--fork", "true"]).status !== 0) {
    return "a kubelet needs the right to create namespaces";
  }
  if (!existsSync("/sys/fs/cgroup/memory/tasks")) {
    return "the test can confine a kubelet only with cgroup v1";
  }
  if (!existsSync("/proc/sys/net/bridge")) return "Services need the kernel module br_netfilter";
  return lacksProgram("ss", "iproute2");
}

export async function aMachine(stage: Pick<Stage, "after">): Promise<Machine> {
  const directory = mkdtempSync(path.join(tmpdir(), "baton-machine-"));
  stage.after(() => rm(directory, { recursive: true, force: true }));
  chmodSync(directory, 0o755);
  const cgroups = hierarchies().map(({ own }) => aCgroup(stage, own, path.basename(directory)));
  const join = cgroups.map((cgroup) => `echo $$ > '${cgroup}/cgroup.procs'`).join("\n");
  const inCgroups = ["-ec", `${join}\nexec "$@"`, "sh"];
  // Without the proxies and credentials of the real machine.
  const options = { cwd: directory, env: { PATH: SYSTEM_PATH, HOME: directory } };

  const unshare = ["unshare", ...NAMESPACES, "--kill-child", "--mount-proc"];
  const first = spawn("sh", [...inCgroups, ...unshare, "bash", "-ec", bootScript()], {
    ...options,
    stdio: ["pipe", "ignore", "inherit"],
  });
  const exited = once(first, "exit");
  const halt = async (): Promise<void> => {
    first.stdin.destroy();
    await exited;
  };
  stage.after(halt);
  await until("the start of the machine", 60_000, () => {
    assert.equal(first.exitCode, null, "Cannot set up the namespaces.");
    return existsSync(path.join(directory, "booted")) || undefined;
  });

  const nsenter = [
    ...["nsenter", `--target=${first.pid}`, `--pid=/proc/${first.pid}/ns/pid_for_children`],
    ...NAMESPACES.filter((flag) => flag !== "--pid"),
    ...["env", "--ignore-environment", `PATH=${SYSTEM_PATH}`, `HOME=${directory}`],
  ];
  const enter: Host["enter"] = (program, args) => [
    "sh",
    [...inCgroups, ...nsenter, program, ...args],
  ];
  const checks: (() => void)[] = [];
  return {
    address: ADDRESS,
    directory,
    enter,
    halt,
    write(name, content) {
      const file = path.join(directory, name);
      mkdirSync(path.dirname(file), { recursive: true });
      writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
      return file;
    },
    start(program, args) {
      const log = aProgramLog(path.join(directory, `${path.basename(program)}.log`));
      const child = spawn(...enter(program, args), { stdio: log.stdio });
      checks.push(() => {
        if ((child.exitCode ?? child.signalCode) !== null)
          assert.fail(`${program} has ended: ${log.tail()}`);
      });
    },
    assertRunning: () => checks.forEach((check) => check()),
  };
}

function bootScript(): string {
  const cgroups = hierarchies().map(
    ({ controllers, root }) => `mkdir ${root}; mount -t cgroup -o ${controllers} cgroup ${root}`,
  );
  const settings = Object.entries(KERNEL_SETTINGS).map(
    ([name, value]) =>
      `file=$(mktemp -p /run); echo ${value} > $file; mount --bind $file /proc/sys/${name}`,
  );
  return `
    hostname node
    umount --lazy /sys
    mount -t sysfs sysfs /sys
    mount -o remount,bind,ro /sys
    for folder in /run /var/lib /var/log /sys/fs/cgroup; do mount -t tmpfs tmpfs $folder; done
    for folder in /proc/sys/{fs,kernel,vm}; do mount --bind -o ro $folder $folder; done
    ${[...cgroups, ...settings].join("\n")}
    mount --make-rshared /
    ip link set lo up
    # Without an address of its own, a bridge takes that of a pod, and changes it when the pod ends.
    ip link add ${BRIDGE} address 02:00:00:00:00:01 up type bridge
    ip address add ${ADDRESS}/24 dev ${BRIDGE}
    ip route add 10.0.0.0/24 dev ${BRIDGE}
    touch booted
    # While it waits for the end of its input, the shell reaps orphans.
    cat
    exit`;
}

function hierarchies() {
  const lines = readFileSync("/proc/self/cgroup", "utf8").matchAll(/^\d+:([^:\n]+):(.*)/gm);
  return [...lines].map(([, controllers = "", own = ""]) => {
    const root = `/sys/fs/cgroup/${controllers.replace("name=", "")}`;
    return { controllers, root, own: path.join(root, own) };
  });
}

/** Below the test's own cgroup, whose limits therefore still apply. */
function aCgroup(stage: Pick<Stage, "after">, parent: string, name: string): string {
  const cgroup = path.join(parent, name);
  mkdirSync(cgroup);
  stage.after(() =>
    until(`the removal of ${cgroup}`, 60_000, () => {
      return spawnSync("find", [cgroup, "-type", "d", "-delete"]).status === 0 || undefined;
    }),
  );
  // A new cpuset is empty, and accepts no process.
  for (const file of ["cpuset.cpus", "cpuset.mems"]) {
    if (existsSync(`${parent}/${file}`))
      writeFileSync(`${cgroup}/${file}`, readFileSync(`${parent}/${file}`));
  }
  return cgroup;
}
