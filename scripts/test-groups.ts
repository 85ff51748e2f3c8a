/**
 * Test files that share a process. Most of the time of a small file goes into loading the server, which takes a second of the
 * processor; so files of one area that do nothing to their process are loaded together, and their tests run one after the other.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";

import { isSlow } from "./test-files.ts";

/** Of a group: enough to save most loading, and few enough to keep every core busy to the end. */
const FILES_MAX = 20;
/** Files of one area load the same modules. */
const AREA = /^(packages\/server\/(test|src\/(api|cli|compat|engine))|packages\/\w+|\w+)/;
/** Signs that a file changes its process, or has hooks that would apply to the whole group. */
const NEEDS_OWN_PROCESS =
  /process\.env\[.*\] = |process\.(chdir|umask|memoryUsage)|useOwnServer|loadTasks|OTEL_|^(before|after)(Each)?\(|^(const .* = )?(await |suiteCleanup)/m;

export interface TestGroups {
  /** What to run: files as they are, and one for each group. */
  readonly files: readonly string[];
  /** Removes the files of the groups. */
  remove(): void;
}

/** @param files relative to `root` */
export function groupTests(root: string, files: readonly string[]): TestGroups {
  const areas = Map.groupBy(files, (file) =>
    isSlow(file) || NEEDS_OWN_PROCESS.test(readFileSync(path.join(root, file), "utf8"))
      ? file
      : (AREA.exec(file)?.[0] ?? file),
  );
  const directory = mkdtempSync(path.join(os.tmpdir(), "baton-test-groups-"));
  const toRun = [...areas].flatMap(([area, members]) => {
    if (members.length === 1) return members.map((file) => path.join(root, file));
    const count = Math.ceil(members.length / FILES_MAX);
    return Array.from({ length: count }, (_, index) => {
      const own = members.filter((_file, place) => place % count === index);
      const name = `${area.replaceAll("/", "-")}-${index + 1}.mjs`;
      const imports = own.map((file) => `import "${pathToFileURL(path.join(root, file)).href}";\n`);
      writeFileSync(path.join(directory, name), imports.join(""));
      return path.join(directory, name);
    });
  });
  return {
    files: toRun,
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}
