import { Command } from "commander";
import { decodeJwt, decodeProtectedHeader } from "jose";

import type { Config } from "../../../config/config.ts";
import { loadConfig } from "../../../config/load-config.ts";
import { checkToken, makeToken } from "../../../config/own-tokens.ts";
import { readHidden } from "../../input/hidden-input.ts";
import { parseDuration, parseList } from "../../input/option-values.ts";
import {
  settingsGiven,
  withSettingOptions,
  type SettingFlags,
} from "../../input/setting-options.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { tableText, type Column } from "../../output/table.ts";
import { printable } from "../../output/terminal.ts";
import { agoText } from "../../output/time-text.ts";
import { usageError } from "../../../base/shell/cli-error.ts";

const DURATION_MS_DEFAULT = 24 * 3_600_000;
/** What a token says. */
const CONTENT_SETTINGS = [
  ...["BATON_CONFIG_FILE", "BATON_JWT_SECRET", "BATON_JWT_ISSUER", "BATON_JWT_AUDIENCE"],
  ...["BATON_JWT_ROLES_CLAIM", "BATON_JWT_NAMESPACES_CLAIM"],
];
const CHECK_SETTINGS = [
  ...["BATON_JWT_KEY_FILE", "BATON_JWT_KEYS_URL"],
  ...["BATON_JWT_NAME_CLAIM", "BATON_JWT_NAMESPACES"],
];

interface Flags extends SettingFlags {
  readonly json?: true;
}

/** `baton tokens`. It works without a server, by the settings of one. */
export function createCommand(): Command {
  return new Command("tokens")
    .description("Creates and verifies JSON Web Tokens, without a server.")
    .addCommand(createTokenCommand())
    .addCommand(inspectCommand())
    .addCommand(verifyCommand());
}

interface CreateFlags extends Flags {
  readonly role: readonly string[];
  readonly onlyNamespaces?: readonly string[];
  readonly expiresIn?: number;
}

function createTokenCommand(): Command {
  const command = new Command("create")
    .description("Creates and prints a token that servers with the same BATON_JWT_SECRET accept.")
    .argument("<name>", "name of the key's user or service")
    .requiredOption("--role <names>", "its roles, separated by commas", parseList)
    .option(
      "--only-namespaces <names>",
      "namespaces that it may use, * for all (default: BATON_JWT_NAMESPACES of the server)",
      parseList,
    )
    .option("--expires-in <duration>", "such as 30d (default: 24h)", parseDuration)
    .option("--json", "print JSON");
  return withSettingOptions(command, CONTENT_SETTINGS).action(
    async (name: string, flags: CreateFlags) => {
      const expiresAt = new Date(Date.now() + (flags.expiresIn ?? DURATION_MS_DEFAULT));
      const { role: roles, onlyNamespaces: namespaces } = flags;
      const text = await makeToken(configOf(flags), { name, roles, namespaces, expiresAt });
      if (flags.json) return writeJson({ token: text, expiresAt });
      note(`Token of ${printable(name)}, valid until ${expiresAt.toISOString()}:`);
      await writeLine(text);
    },
  );
}

function inspectCommand(): Command {
  return new Command("inspect")
    .description("Decodes a token without verifying it. Reads it from the terminal or from a pipe.")
    .option("--json", "print JSON")
    .action(async (flags: Flags) => {
      const { header, claims } = contentOf(await readToken());
      if (flags.json) return writeJson({ header, claims });
      const rows = [...Object.entries(header), ...Object.entries(claims)];
      await writeLine(tableText(CLAIM_COLUMNS, rows));
    });
}

function verifyCommand(): Command {
  const command = new Command("verify")
    .description(
      "Verifies a token with the server's settings and shows the access that it grants. Reads it from the terminal or from a pipe.",
    )
    .option("--json", "print JSON");
  return withSettingOptions(command, [...CONTENT_SETTINGS, ...CHECK_SETTINGS]).action(
    async (flags: Flags) => {
      const config = configOf(flags);
      const { name, roles, namespaces, expiresAtMs } = await checkToken(config, await readToken());
      const expiresAt = new Date(expiresAtMs);
      if (flags.json) {
        return writeJson({ name, roles, namespaces: namespaces ?? null, expiresAt });
      }
      await writeLine(
        [
          `Valid until ${expiresAt.toISOString()}.`,
          `name        ${printable(name)}`,
          `roles       ${printable(roles.join(", ")) || "none"}`,
          `namespaces  ${printable(namespaces?.join(", ") ?? "all")}`,
        ].join("\n"),
      );
    },
  );
}

/** With the settings of tokens, whether access control is on or not. @throws AppError invalid_config */
function configOf(flags: SettingFlags): Config {
  const options = { ...settingsGiven(flags), BATON_ACCESS: "on" };
  return loadConfig({ options, environment: process.env }).config;
}

async function readToken(): Promise<string> {
  return (await readHidden("Token")).trim().replace(/^bearer +/i, "");
}

function contentOf(token: string) {
  try {
    return { header: decodeProtectedHeader(token), claims: decodeJwt(token) };
  } catch {
    throw usageError("Not a JSON Web Token: expected three parts separated by dots.");
  }
}

/** Seconds since 1970 in tokens. */
const TIMES = ["exp", "iat", "nbf", "auth_time"];

const CLAIM_COLUMNS: readonly Column<readonly [name: string, value: unknown]>[] = [
  { head: "FIELD", cell: ([name]) => name },
  {
    head: "VALUE",
    cell: ([name, value]) => {
      if (typeof value === "string") return value;
      const time = TIMES.includes(name) && typeof value === "number" ? new Date(value * 1_000) : "";
      const isTime = time !== "" && !Number.isNaN(time.getTime());
      return isTime ? `${time.toISOString()} (${agoText(time)})` : JSON.stringify(value);
    },
  },
];
