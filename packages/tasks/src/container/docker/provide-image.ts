import { createInterface } from "node:readline";

import { z } from "zod";

import { untilAborted } from "../../until-aborted.ts";
import { ignoring, messageOf, notPulledError, pullError } from "../failures.ts";
import { canonicalImage } from "../image-name.ts";
import type { ContainerSpec } from "../spec.ts";
import type { Daemon } from "./daemon.ts";

const names = z.array(z.string()).nullish();
const imageNames = z.object({ RepoTags: names, RepoDigests: names });
const progress = z.object({
  errorDetail: z.object({ message: z.string().optional() }).nullish(),
  /** Deprecated in the Engine API. */
  error: z.string().optional(),
});

/** Pulls the image if the job's policy asks for it. */
export async function provideImage(
  daemon: Daemon,
  spec: ContainerSpec,
  signal: AbortSignal,
): Promise<void> {
  // This is asked even if the policy is "always", so that an unreachable daemon is not reported as a failed pull.
  const isThere = await hasImage(daemon, spec.image);
  if (isThere && spec.pull !== "always") return;
  if (spec.pull === "never") throw notPulledError(spec.image);
  try {
    await untilAborted(pull(daemon, spec, signal), signal);
  } catch (error) {
    signal.throwIfAborted();
    throw pullError(spec.image, messageOf(error));
  }
}

async function hasImage({ docker, ask }: Daemon, image: string): Promise<boolean> {
  const found = await ask("inspect the image", () => docker.getImage(image).inspect()).catch(
    ignoring(404),
  );
  const { RepoTags, RepoDigests } = imageNames.parse(found ?? {});
  // Podman finds an image by its digest under any name, which would bypass the allowlist.
  return [RepoTags, RepoDigests].flat().some((name) => canonicalImage(name ?? "") === image);
}

async function pull(
  { docker }: Daemon,
  { image, registry }: ContainerSpec,
  abortSignal: AbortSignal,
): Promise<void> {
  const authconfig = registry && { ...registry, serveraddress: image.split("/")[0] };
  const input = await docker.pull(image, { authconfig, abortSignal });
  // Once the response has begun, the daemon reports a failed pull in a line of the body, not in the status.
  for await (const line of createInterface({ input })) {
    const { errorDetail, error } = progress.parse(JSON.parse(line || "{}"));
    if (errorDetail || error) throw new Error(errorDetail?.message ?? error ?? line);
  }
}
