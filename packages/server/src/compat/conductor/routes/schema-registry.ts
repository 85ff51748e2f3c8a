/** `/api/schema`: schemas by name and version, to which definitions can refer. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { DoorRecord } from "../../../app/domain/door-record.ts";
import { AppError } from "../../../base/errors.ts";
import { flag, NamedVersion, option } from "../domain/json-schemas.ts";
import { asObject } from "../domain/system-output.ts";
import { read } from "./conductor-error.ts";

const kind = "schema";

const Schema = z.looseObject({
  name: z.string().min(1),
  // Conductor's Java client sends 0 for none.
  version: option(z.int32())
    .nullish()
    .transform((version) => Math.max(version ?? 1, 1)),
});
const Schemas = z.union([Schema.transform((one) => [one]), z.array(Schema)]);
const SaveQuery = z.object({ newVersion: flag });
const ListQuery = z.object({ short: flag });
const Key = NamedVersion.partial({ version: true });

export function schemaRoutes(app: HttpApp): void {
  app.get("/schema", async ({ operations, query }) => {
    const isShort = read(ListQuery, query).short === true;
    const records = await operations.recordList(kind);
    return records.map(isShort ? ({ name, version }) => ({ name, version }) : shownSchema);
  });
  app.post("/schema", async ({ operations, query, body }, reply) => {
    const keepsVersions = read(SaveQuery, query).newVersion === true;
    for (const value of read(Schemas, body)) {
      const { name, version } = value;
      await operations.recordPut({ kind, name, version, value }, { keepsVersions });
    }
    return reply.send();
  });
  for (const url of ["/schema/:name", "/schema/:name/:version"]) {
    app.get(url, async ({ operations, params }) => {
      const key = read(Key, params);
      const found = await operations.recordGet({ kind, ...key });
      if (found === undefined) throw notFound(key);
      return shownSchema(found);
    });
    app.delete(url, async ({ operations, params }, reply) => {
      const key = read(Key, params);
      if (!(await operations.recordDelete({ kind, ...key }))) throw notFound(key);
      return reply.send();
    });
  }
}

function shownSchema({ value, version, createdAt, updatedAt }: DoorRecord): object {
  const times = { createTime: createdAt.getTime(), updateTime: updatedAt.getTime() };
  return { ...asObject(value), version, ...times };
}

function notFound({ name, version }: z.infer<typeof Key>): AppError {
  const title = version === undefined ? name : `${name} ${version}`;
  return new AppError("route_not_found", `Schema ${title} not found.`, { name });
}
