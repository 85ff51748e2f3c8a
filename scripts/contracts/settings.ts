import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { describeSchema, type Schema } from "./json-schema.ts";
import { runCommand } from "./run-command.ts";
import { Surface } from "./surface.ts";

/** A configuration file with the keys of other schedulers, which the schema does not list. */
const OTHER_KEYS = `
cluster: { data_dir: data, http_port: 8081, node_id: a }
grpc: { master_port: 9001, max_msg_size: 2048 }
log: { level: warn }
metrics: { port: 9091 }
scheduler: { scheduling_policy: round-robin, job_timeout: 5m }
security:
  jwt: { secret_key: ${"s".repeat(32)}, issuer: a, audience: a }
  rate_limit: { requests_per_sec: 10, burst: 20 }
  rbac: { enabled: true, policy_file: policy.yaml }
  tls: { cert_file: a.pem, key_file: a.key, ca_file: ca.pem }
`;

/** The settings as `baton config` reports them, and the variables that the packages name. Writes to the current directory. */
export async function settingSurface(root: string): Promise<Surface> {
  const surface = new Surface();
  const config = async (...args: readonly string[]): Promise<string> => {
    const { stdout, stderr, exitCode } = await runCommand(root, ["config", ...args]);
    if (exitCode !== 0) throw new Error(`baton config ${args.join(" ")} failed: ${stderr}`);
    return stdout;
  };
  const schema: Schema = JSON.parse(await config("schema"));
  describeSchema(surface.item("keys"), schema, { isInput: true });

  writeFileSync("other.yaml", OTHER_KEYS);
  const { settings }: { readonly settings: readonly Record<"key" | "value" | "source", string>[] } =
    JSON.parse(await config("print", "--json", "--config-file", "other.yaml"));
  for (const { key, source } of settings) {
    if (source !== "default") surface.item("set by keys of other schedulers").item(key);
  }

  // Clients, workers and built-in tasks have no command that lists their variables.
  for (const file of globSync("packages/*/src/**/*.ts", { cwd: root, exclude: ["**/*.test.ts"] })) {
    const text = readFileSync(join(root, file), "utf8");
    for (const [name] of text.matchAll(/(?<=")(BATON|CONDUCTOR)_(?!TORTURE|TEST)\w*[A-Z](?=")/g)) {
      const isKey = surface.item("keys").items.has(name.replace("BATON_", "").toLowerCase());
      if (!isKey) surface.item("other variables").item(name);
    }
  }
  return surface;
}
