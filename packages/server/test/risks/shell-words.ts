import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** The arguments that `baton` gets when a person pastes this into a shell. */
export async function shellWords(command: string): Promise<readonly string[]> {
  const script = `baton() { printf '%s\\0' "$@"; }\n${command}`;
  const { stdout } = await promisify(execFile)("bash", ["--norc", "-c", script]);
  return stdout.split("\0").slice(0, -1);
}
