/** Lets all options be typed as people expect: choices in any letter case, and `--delay 5m` beside `--delay-ms`. */
import { DURATION_EXAMPLES, durationHint, readDuration } from "@baton/sdk/time";
import { InvalidArgumentError, Option, type Command } from "commander";

import { show } from "../../base/names.ts";
import { memberNamed } from "../../base/json/typed-values.ts";

export function acceptTypedOptions(command: Command): void {
  for (const option of [...command.options]) {
    const { argChoices, parseArg, long = "" } = option;
    if (argChoices !== undefined && parseArg !== undefined)
      option.argParser((text, before) => parseArg(memberNamed(argChoices, text) ?? text, before));
    const alias = long.replace(/-ms$/, "");
    if (alias === long || command.options.some((other) => other.long === alias)) continue;
    // Commander stores a value under `attributeName()`, so the alias sets the same flag as the option with `-ms`.
    const same = Object.assign(new Option(`${alias} <duration>`), {
      attributeName: () => option.attributeName(),
    });
    command.addOption(
      same
        .argParser((text, before) => parseArg?.(requireUnit(text), before) ?? requireUnit(text))
        .hideHelp(),
    );
  }
}

function requireUnit(text: string): string {
  if (readDuration(text) !== undefined) return text;
  throw new InvalidArgumentError(
    `Expected a duration such as ${DURATION_EXAMPLES}, got ${show(text)}${durationHint(text)}.`,
  );
}
