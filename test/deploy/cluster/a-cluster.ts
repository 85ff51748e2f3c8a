/** A Kubernetes cluster of one node, with nothing played: control plane, kubelet, containerd, kube-proxy and CoreDNS. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import path from "node:path";
import { promisify } from "node:util";

import { installPackage } from "../../../packages/server/test/install-package.ts";
import { aKubernetes, lacksKubernetes } from "../../a-kubernetes.ts";
import { BUSYBOX_IMAGE, type Podman } from "../../a-podman.ts";
import { condaProgram, lacksCondaPrograms } from "../../conda-program.ts";
import { lacksProgram } from "../../debian-program.ts";
import type { Stage } from "../../stage.ts";
import { eventually, succeeds } from "../a-network.ts";
import { ADDRESS, aMachine, BRIDGE, lacksMachine, SYSTEM_PATH, type Machine } from "./a-machine.ts";

const PAUSE_IMAGE = "localhost/pause:1";
const NETWORK_PLUGINS = "/usr/lib/cni";
const COMMAND_SECONDS_MAX = 15 * 60;

export interface Cluster {
  readonly machine: Machine;
  /** Runs a script on the node, with `kubectl` and `helm` of an administrator. @returns stdout, trimmed @throws Error with stderr */
  readonly shell: (script: string) => Promise<string>;
  /** Copies an image from Podman to the node. */
  readonly load: (image: string) => Promise<void>;
}

/** Installs what is needed where that is possible. @returns why tests are skipped */
export function lacksCluster(): string | false {
  const reason =
    lacksMachine() ||
    lacksKubernetes() ||
    lacksCondaPrograms("kubelet", "coredns", "helm") ||
    lacksProgram("containerd") ||
    lacksProgram("/usr/sbin/iptables", "iptables");
  if (reason) return reason;
  if (!existsSync(NETWORK_PLUGINS)) installPackage("containernetworking-plugins");
  return !existsSync(NETWORK_PLUGINS) && "containernetworking-plugins is not installed";
}

/** Resolves when pods can start. For them, `db.internal` and `ledger.internal` are the node. */
export async function aCluster(stage: Pick<Stage, "after">, podman: Podman): Promise<Cluster> {
  const machine = await aMachine(stage);
  const { directory, start, write } = machine;
  start("containerd", [`--config=${write("containerd.toml", containerdSettings(machine))}`]);
  const { kubeconfig, certificateFile } = await aKubernetes(stage, machine);
  // Before the data of the API server are removed: a signal from outside reaches only `nsenter`.
  stage.after(machine.halt);

  const tools = [condaProgram("helm"), condaProgram("kubectl")].map((file) => path.dirname(file));
  const shell: Cluster["shell"] = async (script) => {
    const command = machine.enter("env", [
      ...[
        `--chdir=${directory}`,
        `KUBECONFIG=${kubeconfig}`,
        `PATH=${tools.join(":")}:${SYSTEM_PATH}`,
      ],
      ...["timeout", `${COMMAND_SECONDS_MAX}`, "bash", "-ec", script],
    ]);
    return (await promisify(execFile)(...command, { maxBuffer: 2 ** 26 })).stdout.trim();
  };
  const load: Cluster["load"] = async (image) => {
    await podman.cli("save", `--output=${directory}/image.tar`, image);
    await shell("ctr --namespace=k8s.io images import image.tar; rm image.tar");
  };
  const pause = 'CMD=["/bin/sleep","inf"]';
  await podman.cli("import", "--change", pause, `${podman.directory}/busybox.tar`, PAUSE_IMAGE);
  await load(PAUSE_IMAGE);
  await load(BUSYBOX_IMAGE);

  const access = `--kubeconfig=${kubeconfig}`;
  const alone = [access, "--leader-elect=false", "--secure-port=0"];
  start(condaProgram("kube-scheduler"), alone);
  start(condaProgram("kube-controller-manager"), [
    ...alone,
    `--root-ca-file=${certificateFile}`,
    "--flex-volume-plugin-dir=/run/volume-plugins",
  ]);
  start(condaProgram("kubelet"), [
    ...[access, `--node-ip=${ADDRESS}`, `--root-dir=${directory}/kubelet`],
    `--config=${write("kubelet.json", KUBELET_SETTINGS)}`,
  ]);
  // The size of the connection table belongs to the real machine.
  start(condaProgram("kube-proxy"), [access, "--conntrack-max-per-core=0", "--oom-score-adj=0"]);
  start(condaProgram("coredns"), ["-conf", write("Corefile", dnsSettings(kubeconfig))]);
  await eventually("a ready node", () => {
    machine.assertRunning();
    return succeeds(
      shell("kubectl wait --for=condition=Ready node/node; kubectl get serviceaccount default"),
    );
  });
  return { machine, shell, load };
}

const KUBELET_SETTINGS = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: "AlwaysAllow" },
  clusterDNS: [ADDRESS],
  clusterDomain: "cluster.local",
  resolvConf: "",
  volumePluginDir: "/run/volume-plugins",
  protectKernelDefaults: true,
  oomScoreAdj: 0,
  failSwapOn: false,
  failCgroupV1: false,
  // A disk that others have filled must not cost pods or images.
  evictionHard: { "memory.available": "100Mi" },
  imageGCHighThresholdPercent: 100,
};

function containerdSettings({ directory, write }: Machine): string {
  const ipam = { type: "host-local", subnet: "10.1.0.0/24" };
  const plugin = {
    type: "bridge",
    bridge: BRIDGE,
    isDefaultGateway: true,
    hairpinMode: true,
    ipam,
  };
  write("network/pods.conflist", { cniVersion: "1.0.0", name: "pods", plugins: [plugin] });
  return `
    version = 2
    root = "${directory}/containerd"
    disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${PAUSE_IMAGE}"
    # Needs no CAP_SYS_RESOURCE, and loads no profile into the kernel.
    restrict_oom_score_adj = true
    disable_apparmor = true
    cni = { bin_dir = "${NETWORK_PLUGINS}", conf_dir = "${directory}/network" }`;
}

function dnsSettings(kubeconfig: string): string {
  return `. {
    bind ${ADDRESS}
    hosts /dev/null internal {
      ${ADDRESS} db.internal ledger.internal
    }
    kubernetes cluster.local {
      kubeconfig ${kubeconfig} system-admin
    }
  }`;
}
