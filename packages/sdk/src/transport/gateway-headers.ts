/** Reads the option `gatewayHeaders` and its environment variable. */
import { readFileSync } from "node:fs";

import {
  checkedGatewayHeaders,
  invalidGatewayHeaders,
  type HeaderValues,
} from "../base/gateway.ts";

export type GatewayHeaders = string | HeaderValues | (() => HeaderValues);

/** @returns a function that gives the current headers @throws BatonError invalid_argument */
export function readGatewayHeaders(option: GatewayHeaders | undefined): () => HeaderValues {
  const given = option ?? process.env["BATON_GATEWAY_HEADERS"] ?? "";
  if (typeof given === "function") return () => checkedGatewayHeaders(given());
  let latest = typeof given === "string" ? headersOfText(given) : checkedGatewayHeaders(given);
  if (typeof given !== "string" || !/^\s*@/m.test(given)) return () => latest;
  return () => {
    try {
      latest = headersOfText(given);
    } catch {
      // While a file is being replaced, it can be missing or empty. The headers that were last read are then still valid.
    }
    return latest;
  };
}

/** Each line is `Name: value`, or `@` and the path of a file with such lines. */
function headersOfText(text: string): HeaderValues {
  const lines = linesOf(text).flatMap((line) =>
    line.startsWith("@") ? linesOfFile(line.slice(1)) : [line],
  );
  const pairs = lines.map((line) => {
    const colon = line.indexOf(":");
    if (colon === -1) throw invalidGatewayHeaders("must be lines of the form Name: value");
    return [line.slice(0, colon), line.slice(colon + 1)] as const;
  });
  return checkedGatewayHeaders(new Map(pairs));
}

function linesOfFile(file: string): readonly string[] {
  let lines;
  try {
    lines = linesOf(readFileSync(file, "utf8"));
  } catch {
    throw invalidGatewayHeaders(`name a file that cannot be read: ${file}`);
  }
  if (lines.length === 0) throw invalidGatewayHeaders(`name a file that is empty: ${file}`);
  return lines;
}

function linesOf(text: string): readonly string[] {
  return text.split("\n").flatMap((line) => line.trim() || []);
}
