/** Installs the Debian packages of the slow tier in one call. CI does so during the gates; a test installs what it still lacks. */
import { dirname, posix } from "node:path";

import { Command } from "commander";

import { installPackage } from "../packages/server/test/install-package.ts";
import {
  filesToRun,
  selectionsOf,
  withSelectionFlags,
  type SelectionFlags,
} from "./selection/selection-flags.ts";
import { SUITES } from "./selection/suites.ts";
import { chooseFiles } from "./test-files.ts";

const flags = withSelectionFlags(new Command("test-programs")).parse().opts<SelectionFlags>();
const root = dirname(import.meta.dirname);
const files = filesToRun(
  chooseFiles(root, "slow", []),
  await selectionsOf(root, flags),
  flags.shard,
);
const wanted = SUITES.filter(({ tests }) =>
  tests.some((pattern) => files.some((file) => posix.matchesGlob(file, pattern))),
);
installPackage(...new Set(wanted.flatMap(({ debianPackages = [] }) => debianPackages)));
