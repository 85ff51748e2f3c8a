/**
 * The client of the Raft scheduler (docs/compatibility.md) sends any payload, because its tasks only imitate work. Ours do the work that
 * a request describes: `test data`, the default, describes none and succeeds as a test run that says so, and a URL is fetched.
 * Every other payload has to fit the task's schema.
 */
import { z } from "zod";

const OnlyUrl = z.strictObject({ url: z.string() });
const TEST_DATA = Buffer.from("test data");

/** What a task gets in place of a request when its payload was `test data`. */
export const TEST_RUN = Symbol("test run");

/** The result of a test run. */
export const TEST_RESULT = {
  isTestRun: true,
  message: 'The payload "test data" describes no work, so none was done.',
} as const;

/** A Standard Schema with the JSON Schema of another one. */
interface RequestOrTestData<Input, Request> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly types?: { readonly input: Input; readonly output: Request | typeof TEST_RUN };
    readonly validate: (
      value: unknown,
    ) => Result<Request | typeof TEST_RUN> | Promise<Result<Request | typeof TEST_RUN>>;
  };
}
type Result<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly { readonly message: string }[] };

/**
 * The schema of a task's requests, made to take these payloads too.
 *
 * @param requestFor what to do with a payload that is only a URL. Absent: it has to fit the schema
 */
export function orTestData<Request, Input>(
  schema: z.ZodType<Request, Input>,
  requestFor?: (url: string) => Input,
): RequestOrTestData<Input, Request> {
  const { types: _types, ...standard } = schema["~standard"];
  return {
    "~standard": {
      ...standard,
      validate: (given) => {
        if (Buffer.isBuffer(given) && given.equals(TEST_DATA)) return { value: TEST_RUN };
        const value = Buffer.isBuffer(given) ? readBytes(given) : given;
        const url = OnlyUrl.safeParse(value).data?.url;
        if (url === undefined || requestFor === undefined) return standard.validate(value);
        // As curl does. A colon before anything but a port ends a scheme.
        const hasScheme = /^[a-z][a-z\d+.-]*:(?!\d+(\/|$))/i.test(url);
        return standard.validate(requestFor(hasScheme || !/^\w/.test(url) ? url : `http://${url}`));
      },
    },
  };
}

/** JSON that did not fit the schema comes as bytes, and so does a URL without quotes. */
function readBytes(bytes: Buffer): unknown {
  const text = bytes.toString();
  if (/^https?:\/\/\S+$/.test(text)) return { url: text };
  try {
    return JSON.parse(text);
  } catch {
    return bytes;
  }
}
