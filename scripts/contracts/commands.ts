import assert from "node:assert/strict";
import { mock } from "node:test";

import { Command, type Argument, type Option } from "commander";

import { runCommand } from "./run-command.ts";
import { REQUIRED, Surface } from "./surface.ts";

/** The commands of `baton` with their arguments and flags, read from the parser that the command builds. */
export async function commandSurface(root: string): Promise<Surface> {
  const parse = mock.method(Command.prototype, "parseAsync");
  await runCommand(root, ["--help"]);
  const program = parse.mock.calls[0]?.this;
  assert(program instanceof Command, "baton must parse its arguments with commander");
  const surface = new Surface();
  describeCommand(surface, program, "baton");
  return surface;
}

function describeCommand(surface: Surface, command: Command, name: string): void {
  // Commander has no getter for it.
  const fallback: unknown = Reflect.get(command, "_defaultCommandName");
  const item = surface.item(name).add(typeof fallback === "string" && `default ${fallback}`);
  for (const [index, argument] of command.registeredArguments.entries()) {
    describeValue(item.item(`(${index + 1})`).add(argument.required && REQUIRED), argument);
  }
  for (const option of command.options) {
    const flag = item
      .item(option.long ?? option.flags)
      .add(
        option.required || option.optional ? "value" : "switch",
        option.optional && "switch",
        option.short ?? false,
        option.envVar ?? false,
        option.mandatory && REQUIRED,
      );
    describeValue(flag, option);
  }
  for (const child of command.commands)
    for (const word of [child.name(), ...child.aliases()])
      describeCommand(surface, child, `${name} ${word}`);
}

function describeValue(item: Surface, value: Argument | Option): void {
  item.add(
    value.variadic && "variadic",
    value.defaultValue !== undefined && `default ${JSON.stringify(value.defaultValue)}`,
    value.argChoices !== undefined && "!choice",
    ...(value.argChoices ?? []).map((choice) => JSON.stringify(choice)),
  );
}
