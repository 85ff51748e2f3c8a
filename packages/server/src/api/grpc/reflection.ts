/** gRPC server reflection, versions v1 and v1alpha, from descriptors that were made from proto/ at build time. */
import { createRequire } from "node:module";
import type { Server } from "@grpc/grpc-js";
import type { ReflectionService } from "@grpc/reflection";
import { DESCRIPTORS } from "../../gen/descriptors.ts";

const require = createRequire(import.meta.url);

type Service = Parameters<Server["addService"]>;

/** Indexing the descriptors takes a tenth of a second. The reflection services have no state, so the servers of a process share them. */
let services: readonly Service[] | undefined;

/** Lets callers ask the server for its services and messages. */
export function addReflection(server: Server): void {
  services ??= reflectionServices();
  for (const service of services) server.addService(...service);
}

function reflectionServices(): readonly Service[] {
  const made: Service[] = [];
  const files = Object.values(DESCRIPTORS).map((text) => Buffer.from(text, "base64"));
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- loaded only where it is used
  const library: { ReflectionService: typeof ReflectionService } = require("@grpc/reflection");
  new library.ReflectionService({
    // The library merges the files of all entries, and ignores the name and kind of each entry.
    all: {
      format: "Protocol Buffer 3 DescriptorProto",
      type: {},
      fileDescriptorProtos: files,
    },
  }).addToServer({ addService: (...service) => void made.push(service) });
  return made;
}
