import { describeSchema, type Schema } from "./json-schema.ts";
import { REQUIRED, Surface } from "./surface.ts";

type ByName<Value> = Readonly<Record<string, Value>>;

interface Body {
  readonly required?: boolean;
  readonly content?: ByName<{ readonly schema?: Schema }>;
}

interface Parameter {
  readonly $ref?: string;
  readonly in: string;
  readonly name: string;
  readonly required?: boolean;
  readonly schema?: Schema;
}

interface Operation {
  readonly operationId?: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Body;
  readonly responses: ByName<Body>;
}

interface Document {
  readonly paths: ByName<ByName<Operation> & Pick<Operation, "parameters">>;
  readonly components: {
    readonly schemas: ByName<Schema>;
    readonly parameters?: ByName<Parameter>;
  };
}

/** The routes and schemas of the OpenAPI document that a server serves. */
export async function openApiSurface(origin: string): Promise<Surface> {
  const response = await fetch(`${origin}/api/v1/openapi.json`);
  const { paths, components }: Document = JSON.parse(await response.text());
  const surface = new Surface();
  const seen = new Set<string>();
  const describe = (item: Surface, schema: Schema | undefined, isInput: boolean): void => {
    const onReference = (name: string): void => {
      if (seen.has(`${name} ${isInput}`)) return;
      seen.add(`${name} ${isInput}`);
      describe(surface.item(`schema ${name}`), components.schemas[name], isInput);
    };
    describeSchema(item, schema ?? {}, { isInput, onReference });
  };
  const describeBody = (
    item: Surface,
    { content = {}, required }: Body,
    isInput: boolean,
  ): void => {
    for (const [type, { schema }] of Object.entries(content)) {
      describe(item.add(type, required === true && REQUIRED), schema, isInput);
    }
  };
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, operation] of Object.entries<Operation>(methods)) {
      if (Array.isArray(operation)) continue;
      const route = surface
        .item(`${path} ${method.toUpperCase()}`)
        .add(operation.operationId ?? false);
      for (const given of [...(methods.parameters ?? []), ...(operation.parameters ?? [])]) {
        const {
          in: place,
          name,
          required,
          schema,
        } = components.parameters?.[given.$ref?.split("/").at(-1) ?? ""] ?? given;
        describe(route.item(`${place} ${name}`).add(required === true && REQUIRED), schema, true);
      }
      if (operation.requestBody) describeBody(route.item("body"), operation.requestBody, true);
      for (const [status, body] of Object.entries(operation.responses)) {
        const isProblem = body.content?.["application/problem+json"] !== undefined;
        describeBody(
          isProblem ? route.item("errors").add(status) : route.item(status),
          body,
          false,
        );
      }
    }
  }
  return surface;
}
