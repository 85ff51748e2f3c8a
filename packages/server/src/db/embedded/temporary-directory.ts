import { rmSync } from "node:fs";
import { chmod, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

export interface TemporaryDataDirectory {
  /** Does not exist yet. */
  readonly path: string;
  remove(): Promise<void>;
}

/** The place of a data directory that is removed when the process exits, at the latest. */
export async function temporaryDataDirectory(prefix: string): Promise<TemporaryDataDirectory> {
  const parent = await mkdtemp(path.join(tmpdir(), prefix));
  // A PostgreSQL that was just told to quit may still write.
  const options = { recursive: true, force: true, maxRetries: 3 };
  const removeNow = (): void => rmSync(parent, options);
  process.once("exit", removeNow);
  // As root, PostgreSQL's account must be able to pass.
  await chmod(parent, 0o711);
  return {
    path: path.join(parent, "data"),
    remove: async () => {
      await rm(parent, options);
      process.off("exit", removeNow);
    },
  };
}
