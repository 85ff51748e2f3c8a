/** Secrets, environment variables and tags. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { Named } from "../domain/json-schemas.ts";
import { read } from "./conductor-error.ts";

const TAGS_MAX = 100;
const Tag = z.looseObject({ key: z.string(), value: z.string() });
type Tag = z.infer<typeof Tag>;
const Tags = z.union([Tag.transform((tag) => [tag]), z.array(Tag).max(TAGS_MAX)]);

/** What can have tags, by its path. */
const TAGGED = [
  "/metadata/workflow",
  "/metadata/task",
  "/scheduler/schedules",
  "/event",
  "/secrets",
  "/environment",
] as const;

export function settingRoutes(app: HttpApp): void {
  secretRoutes(app);
  environmentRoutes(app);
  tagRoutes(app);
}

function secretRoutes(app: HttpApp): void {
  for (const method of ["GET", "POST"] as const) {
    app.route({
      method,
      url: "/secrets",
      handler: async ({ operations }) => (await operations.secretList()).map(({ name }) => name),
    });
  }
  app.get("/secrets/:name/exists", async ({ operations, params }) => {
    const { name: wanted } = read(Named, params);
    return (await operations.secretList()).some(({ name }) => name === wanted);
  });
  app.get("/secrets/:name", async () => {
    throw new AppError("route_not_found", "The values of secrets never leave the server.");
  });
  app.put("/secrets/:name", async ({ operations, params, body }, reply) => {
    // Conductor's request cannot name tasks, so a new secret is for all of them. An existing secret keeps its restriction.
    const value = read(z.string(), body);
    await operations.secretPut({ ...read(Named, params), value, tasksIfNew: [] });
    return reply.send();
  });
  app.delete("/secrets/:name", async ({ operations, params }, reply) => {
    await operations.secretDelete(read(Named, params).name);
    return reply.send();
  });
}

function environmentRoutes(app: HttpApp): void {
  const kind = "environment";
  app.get("/environment", async ({ operations }) =>
    (await operations.recordList(kind)).map(({ name, value }) => ({ name, value })),
  );
  app.get("/environment/:name", async ({ operations, params }, reply) => {
    const { name } = read(Named, params);
    const found = (await operations.recordList(kind)).find((record) => record.name === name);
    return reply.type("text/plain").send(found?.value ?? "");
  });
  app.put("/environment/:name", async ({ operations, params, body }, reply) => {
    const { name } = read(Named, params);
    await operations.recordPut({ kind, name, version: 1, value: read(z.string(), body) });
    return reply.send();
  });
  app.delete("/environment/:name", async ({ operations, params }, reply) => {
    const { name } = read(Named, params);
    if (!(await operations.recordDelete({ kind, name }))) {
      throw notFound("Environment variable", name);
    }
    return reply.send();
  });
}

function tagRoutes(app: HttpApp): void {
  const kind = "tags";
  const tagsOf = async (operations: Operations, name: string): Promise<readonly Tag[]> => {
    const found = (await operations.recordList(kind)).find((record) => record.name === name);
    return found === undefined ? [] : read(z.array(Tag), found.value);
  };
  const put = async (operations: Operations, name: string, tags: readonly Tag[]): Promise<void> => {
    const value = read(z.array(Tag).max(TAGS_MAX), tags);
    if (value.length === 0) await operations.recordDelete({ kind, name });
    else await operations.recordPut({ kind, name, version: 1, value });
  };
  /** Tags with other keys and values. */
  const others = (tags: readonly Tag[], than: readonly Tag[]): readonly Tag[] =>
    tags.filter((tag) => !than.some(({ key, value }) => tag.key === key && tag.value === value));

  app.get("/metadata/tags", async ({ operations }) => {
    const all = (await operations.recordList(kind)).flatMap(({ value }) =>
      read(z.array(Tag), value),
    );
    return [...new Map(all.map((tag) => [JSON.stringify([tag.key, tag.value]), tag])).values()];
  });
  for (const path of TAGGED) {
    const url = `${path}/:name/tags`;
    const placeOf = (params: unknown): string => `${path}/${read(Named, params).name}`;
    app.get(url, async ({ operations, params }) => tagsOf(operations, placeOf(params)));
    app.post(url, async ({ operations, params, body }, reply) => {
      const [name, added] = [placeOf(params), read(Tags, body)];
      await put(operations, name, [...others(await tagsOf(operations, name), added), ...added]);
      return reply.send();
    });
    app.put(url, async ({ operations, params, body }, reply) => {
      await put(operations, placeOf(params), read(Tags, body));
      return reply.send();
    });
    app.delete(url, async ({ operations, params, body }, reply) => {
      const name = placeOf(params);
      await put(operations, name, others(await tagsOf(operations, name), read(Tags, body)));
      return reply.send();
    });
  }
}

function notFound(what: string, name: string): AppError {
  return new AppError("route_not_found", `${what} ${name} not found.`, { name });
}
