import { commandText } from "../../base/shell/command-line.ts";
import { withCommandName } from "./terminal.ts";

/** A command to run next, as it is typed here. */
export function hintText(
  command: Parameters<typeof commandText>[0],
  { namespace }: { readonly namespace: string },
): string {
  return withCommandName(commandText(command, namespace));
}
