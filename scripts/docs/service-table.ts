import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PROTO_DIRECTORY = "proto/baton/v1";

/** Lists the native gRPC services with their methods, from the formatted proto files. */
export function serviceTable(): string {
  const cwd = join(import.meta.dirname, "../..", PROTO_DIRECTORY);
  const rows = globSync("*.proto", { cwd }).flatMap((file) => {
    const services = readFileSync(join(cwd, file), "utf8").matchAll(/^service (\w+) \{(.*?)^\}/gms);
    return [...services].map(([, name, body = ""]) => {
      const methods = [...body.matchAll(/^ *rpc (\w+)/gm)].map(([, method]) => `\`${method}\``);
      return `| [\`baton.v1.${name}\`](../${PROTO_DIRECTORY}/${file}) | ${methods.join(", ")} |`;
    });
  });
  return ["| service | methods |", "|---|---|", ...rows.toSorted()].join("\n");
}
