/** Runs the library with its admin page on a temporary database, until Ctrl-C. */
import { once } from "node:events";
import { chmod, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createWorker } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { TABLES } from "./tables.ts";

await using directory = await mkdtempDisposable(join(tmpdir(), "baton-photos-"));
// Under root, PostgreSQL runs as another user.
await chmod(directory.path, 0o711);
await using baton = await embedBaton({ dataDirectory: directory.path });
process.env["PHOTOS_DATABASE_URL"] = baton.databaseUrl;
process.env["BATON_ADDRESS"] = baton.address;
const { client, pool, scan, thumbnail } = await import("./library.ts");
const { createAdmin } = await import("./admin.ts");
await pool.query(TABLES);

const admin = createAdmin().listen(0, "127.0.0.1");
await once(admin, "listening");
const address = admin.address();
if (typeof address === "object") console.log(`Admin page: http://127.0.0.1:${address?.port}/`);

await createWorker({ tasks: [scan, thumbnail] }).run();
admin.close();
client.close();
await pool.end();
