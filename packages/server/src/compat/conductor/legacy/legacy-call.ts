/** Scripts and `HTTP` tasks as schema 0075 ran them, for the executions that it has started. */
import { looseText, memberOf } from "../domain/references.ts";
import { keepingIntegers, type CalledType, type SystemJob } from "../domain/system-call.ts";
import { asObject } from "../domain/system-output.ts";

export function legacyCall(type: CalledType, input: object): SystemJob {
  const member = (name: string): unknown => memberOf(input, [name]);
  switch (type) {
    case "INLINE":
      return legacyScript(looseText(member("expression")), input);
    case "LAMBDA":
      return legacyScript(`(function () { ${looseText(member("scriptExpression"))} })()`, input);
    case "JSON_JQ_TRANSFORM":
      return { task: "jq", input: { filter: member("queryExpression"), input, all: true } };
    case "HTTP":
      return { task: "http", input: requestOf(member("http_request") ?? input) };
  }
}

export function legacyScript(code: string, input: object): SystemJob {
  return {
    task: "script",
    input: { code: `const $ = input; ${code}`, input, timeoutMs: 4_000, ...keepingIntegers(input) },
  };
}

function requestOf(request: unknown): object {
  const member = (name: string): unknown => memberOf(request, [name]) ?? undefined;
  const [accept, type, body] = [member("accept"), member("contentType"), member("body")];
  return {
    url: member("uri"),
    headerLists: true,
    lenient: true,
    method: member("method") ?? "GET",
    headers: {
      accept: Array.isArray(accept) ? accept.join() : (accept ?? "application/json"),
      ...(type !== undefined && { "content-type": type }),
      ...asObject(member("headers")),
    },
    ...(body !== undefined && { body }),
  };
}
