/** The processes of the scenarios in this folder. Only they import the SDK, because that of a baseline may lack what they use. */
import { join } from "node:path";

import { endWithParent, serve, type Numbers } from "../messages.ts";
import { Program } from "../program.ts";

type Measured = readonly number[];

/** A process with commands that each give one list of numbers. */
export interface Party {
  ask(command: string, numbers?: Numbers): Promise<Float64Array>;
}

/** A command that takes longer is stuck. */
const COMMAND_MS_MAX = 600_000;

/** Starts `<name>-process.ts` of this folder. It ends with the stack. */
export async function startParty(
  stack: AsyncDisposableStack,
  name: string,
  args: readonly string[],
): Promise<Party> {
  const file = join(import.meta.dirname, `${name}-process.ts`);
  const program = stack.use(new Program(file, args, () => undefined));
  await program.ready;
  return {
    ask: async (command, numbers) =>
      (await program.ask(command, numbers)).get("values") ?? new Float64Array(0),
  };
}

/** Makes this process a party. */
export function serveCommands(
  commands: Readonly<Record<string, (numbers: Numbers) => Promise<Measured | void>>>,
): void {
  endWithParent();
  serve(async (name, numbers) => {
    if (name === "stop") process.exit(0);
    const command = commands[name];
    if (command === undefined) throw new Error(`There is no command ${name}.`);
    const stuck = Promise.withResolvers<never>();
    const timer = setTimeout(stuck.reject, COMMAND_MS_MAX, new Error(`${name} timed out.`));
    const values = await Promise.race([command(numbers), stuck.promise]).finally(() =>
      clearTimeout(timer),
    );
    return new Map([["values", Float64Array.from(values ?? [])]]);
  });
  process.send?.({ ready: true });
}
