/** Installs the Debian packages of the slow tier in one call. CI does so during the gates; a test installs what it still lacks. */
import { dirname } from "node:path";

import { Command } from "commander";

import { installPackage } from "../packages/server/test/install-package.ts";
import {
  selectionsOf,
  withSelectionFlags,
  type SelectionFlags,
} from "./selection/selection-flags.ts";
import { COMMON_DEBIAN_PACKAGES, SUITES } from "./selection/suites.ts";

const flags = withSelectionFlags(new Command("test-programs")).parse().opts<SelectionFlags>();
const selections = await selectionsOf(dirname(import.meta.dirname), flags);
const omitted = selections.filter(({ isSelected }) => !isSelected).map(({ suite }) => suite);
const wanted = SUITES.filter((suite) => !omitted.includes(suite));
installPackage(
  ...COMMON_DEBIAN_PACKAGES,
  ...wanted.flatMap(({ debianPackages = [] }) => debianPackages),
);
