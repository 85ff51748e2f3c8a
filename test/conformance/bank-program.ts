/** The module of a real TypeScript worker of the bank. */
import { orderFunction, transferTask } from "../../packages/torture/src/effects/bank-files.ts";

const directory = process.env["BANK_DIRECTORY"] ?? "";

export const transfer = transferTask(directory);
export const order = orderFunction(directory);
