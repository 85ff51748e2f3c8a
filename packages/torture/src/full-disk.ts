/** Two ways to a full disk on Linux: a small one in memory, which needs root, and a limit on file sizes, which does not. */
import { execFile } from "node:child_process";
import { chmod, mkdir, stat, statfs } from "node:fs/promises";
import { promisify } from "node:util";

import { childrenOf } from "@baton/server/internal";

export interface SmallDisk {
  /** Leaves no space. @returns gives it back */
  readonly fill: () => Promise<() => Promise<void>>;
  remove(): Promise<void>;
}

/** Far above what a torture writes. */
const SIZE = "4g";
/** What is written between the look at the disk and the change of its size. */
const SLACK_BYTES = 256 * 1024;

const run = promisify(execFile);

/** @returns undefined where no disk can be mounted */
export async function aSmallDisk(directory: string): Promise<SmallDisk | undefined> {
  await mkdir(directory, { recursive: true });
  await chmod(directory, 0o711);
  const resize = (size: string | number) => run("mount", ["-o", `remount,size=${size}`, directory]);
  try {
    await run("mount", ["-t", "tmpfs", "-o", `size=${SIZE},mode=711`, "baton-torture", directory]);
  } catch {
    return undefined;
  }
  return {
    fill: async () => {
      const { blocks, bfree, bsize } = await statfs(directory);
      await resize((blocks - bfree) * bsize + SLACK_BYTES);
      return async () => void (await resize(SIZE));
    },
    remove: async () => void (await run("umount", ["--lazy", directory])),
  };
}

export function canFailWrites(): Promise<boolean> {
  return run("prlimit", ["--version"]).then(
    () => true,
    () => false,
  );
}

/**
 * Makes all file writes of a process and its children fail, as on a full copy-on-write disk.
 *
 * @returns a function that allows writes again
 */
export async function failWrites(pid: number): Promise<() => Promise<void>> {
  // In a container even root may only change the limits of its own processes.
  const { uid, gid } = await stat(`/proc/${pid}`);
  const limit = (one: number, size: string): Promise<unknown> =>
    run("prlimit", [`--pid=${one}`, `--fsize=${size}:`], { uid, gid });
  // Any of them may have ended meanwhile.
  const limitChildren = async (size: string): Promise<unknown> =>
    Promise.allSettled((await childrenOf(pid)).map((child) => limit(child, size)));
  await limit(pid, "0");
  await limitChildren("0");
  return async () => {
    await limit(pid, "unlimited").catch(() => undefined);
    await limitChildren("unlimited");
  };
}
