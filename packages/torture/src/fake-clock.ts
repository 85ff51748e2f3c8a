/** Clocks of single processes that can be set, by libfaketime. */
import { constants, globSync } from "node:fs";
import { chmod, writeFile } from "node:fs/promises";
import path from "node:path";

export interface FakeClock {
  /** For the process whose clock it is. */
  readonly environment: Readonly<Record<string, string>>;
  /** Sets it this number of seconds ahead of the real time, or behind it when negative. Noticed within a second. */
  readonly set: (seconds: number) => Promise<void>;
}

const FILE_BYTES = 16;

/** Where Debian's package `libfaketime` has its library for programs with threads. Undefined: it is not installed. */
export function fakeTimeLibrary(): string | undefined {
  return globSync("/usr/lib/*/faketime/libfaketimeMT.so.1")[0];
}

/** @param directory that the process can read */
export async function aFakeClock(
  library: string,
  directory: string,
  name: string,
): Promise<FakeClock> {
  const file = path.join(directory, `${name}.clock`);
  // A process that read an empty file would see the real time. So the text has a fixed length, and the file is not truncated.
  const flag = constants.O_WRONLY | constants.O_CREAT;
  const set = (seconds: number): Promise<void> =>
    writeFile(file, `${seconds < 0 ? "" : "+"}${seconds}`.padEnd(FILE_BYTES), { flag });
  await set(0);
  await chmod(file, 0o644);
  return {
    environment: {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_CACHE_DURATION: "1",
      // The monotonic clock, by which processes wait, cannot be set.
      DONT_FAKE_MONOTONIC: "1",
      NO_FAKE_STAT: "1",
    },
    set,
  };
}
