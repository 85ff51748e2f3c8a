/** What the owner of a worker lets containers do. */
import { fatal } from "../faults.ts";
import { canonicalImage, imageMatcher } from "./image-name.ts";
import type { ContainerRequest } from "./input.ts";

/** What jobs may run, and where. */
export interface ContainerOptions {
  /** Images, `repository:*` for all its tags and digests, `prefix/*`, or `*`. */
  readonly allowedImages: readonly string[];
  /** Host paths that jobs may mount read-only, or also writable if `:rw` follows. Not the paths below them. @default [] */
  readonly allowedMounts?: readonly string[] | undefined;
  /** Such as `bridge` or `host`. @default [] */
  readonly allowedNetworks?: readonly string[] | undefined;
  /** @default false */
  readonly allowPrivileged?: boolean | undefined;
  /** The largest limit, and the default one. @default no limit */
  readonly cpusMax?: number | undefined;
  /** The largest limit in MiB, and the default one. @default no limit */
  readonly memoryMegabytesMax?: number | undefined;
  /** Path of the socket of Docker or Podman. @default "/var/run/docker.sock" */
  readonly socket?: string | undefined;
  /** Present: containers run as Kubernetes Jobs. */
  readonly kubernetes?: KubernetesOptions | undefined;
  /** Workers touch only containers with the same value. @default "default" */
  readonly installation?: string | undefined;
  /** A container that its worker has not renewed for this time is removed by other workers. @default 60,000 */
  readonly leaseMs?: number | undefined;
  /** Timeout of one request to the daemon or the API server. @default 30,000 */
  readonly requestTimeoutMs?: number | undefined;
  /** Stops the search for containers of dead workers, which does not keep a process alive. */
  readonly signal?: AbortSignal | undefined;
}

export interface KubernetesOptions {
  /** Path of a kubeconfig file. @default the service account of the worker's pod */
  readonly kubeconfig?: string | undefined;
  /** Where Jobs are created. @default that of the kubeconfig's context, or of the worker's pod */
  readonly namespace?: string | undefined;
  /** Of the Jobs' pods. Its token is not mounted. @default the namespace's default */
  readonly serviceAccount?: string | undefined;
  /** Of the Jobs' pods. They can override those that keep node autoscalers from evicting them. */
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  readonly nodeSelector?: Readonly<Record<string, string>> | undefined;
  readonly tolerations?: readonly Toleration[] | undefined;
}

/** As in the spec of a pod. */
interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
  readonly tolerationSeconds?: number;
}

/** A value of a Kubernetes label. */
const INSTALLATION = /^[A-Za-z0-9](?:[\w.-]{0,61}[A-Za-z0-9])?$/;
const MOUNT = /^\/[^,:]*(?::rw)?$/;

/**
 * Returns a function that refuses what the options do not allow, and fills in the canonical image and the default limits.
 *
 * @throws Error when an option cannot be used
 */
export function permissionCheck(
  options: ContainerOptions,
): (request: ContainerRequest) => ContainerRequest {
  const { allowedMounts = [], installation = "default" } = options;
  const matchers = options.allowedImages.map(imageMatcher);
  const badMount = allowedMounts.find((entry) => !MOUNT.test(entry));
  if (badMount !== undefined) {
    throw new Error(`Expected a mount as /path or /path:rw, got "${badMount}".`);
  }
  if (!INSTALLATION.test(installation)) {
    throw new Error(
      `Expected an installation of 1 to 63 letters, digits, dots, - and _, got "${installation}".`,
    );
  }
  return (request) => {
    const image = canonicalImage(request.image);
    if (image === undefined || !matchers.some((matches) => matches(image))) {
      throw fatal("image_refused", `This worker does not allow the image ${image}.`);
    }
    const refused = forbidden(options, request);
    if (refused !== undefined) {
      throw fatal("container_refused", `This worker does not allow ${refused}.`);
    }
    const { cpus = options.cpusMax, memoryMegabytes = options.memoryMegabytesMax } = request;
    return { ...request, image, cpus, memoryMegabytes };
  };
}

function forbidden(options: ContainerOptions, request: ContainerRequest): string | undefined {
  const { allowedMounts = [], allowedNetworks = [], kubernetes } = options;
  const { cpusMax = Infinity, memoryMegabytesMax = Infinity } = options;
  const { network, cpus = 0, memoryMegabytes = 0 } = request;
  if (request.privileged && options.allowPrivileged !== true) return "privileged containers";
  if (cpus > cpusMax) return `more than ${cpusMax} CPUs`;
  if (memoryMegabytes > memoryMegabytesMax) return `more than ${memoryMegabytesMax} MiB of memory`;
  if (kubernetes !== undefined) {
    if (request.resultFrom === "stdout") return "resultFrom stdout: Kubernetes mixes in stderr";
    if (network !== undefined && network !== "host") return `the network ${network} on Kubernetes`;
  }
  if (network !== undefined && !["none", ...allowedNetworks].includes(network)) {
    return `the network ${network}`;
  }
  // A source must equal an allowed path. With a path below one, a container could swap a folder for a link after this check.
  const mount = request.mounts.find(
    ({ source, readOnly }) =>
      source.includes(":") ||
      !(allowedMounts.includes(`${source}:rw`) || (readOnly && allowedMounts.includes(source))),
  );
  return mount && `a ${mount.readOnly ? "read-only" : "writable"} mount of ${mount.source}`;
}
