/** Says in one wording what does not fit a JSON Schema: `input.width must be at least 1, got 0`. */
import { cutText } from "../cut-text.ts";

/** An error as JSON Schema validators report it. */
export interface SchemaFault {
  readonly keyword: string;
  /** JSON Pointer to the value. */
  readonly instancePath: string;
  /** Where the keyword stands in the schema. */
  readonly schemaPath: string;
  readonly params: Readonly<Record<string, unknown>>;
  /** The value itself. */
  readonly data?: unknown;
  /** What the keyword says. */
  readonly schema?: unknown;
  /** The schema that the keyword stands in. */
  readonly parentSchema?: Readonly<Record<string, unknown>> | undefined;
  readonly message?: string | undefined;
}

const SHOWN_CHARACTERS_MAX = 80;
const DOUBLE_MAX = "1.8e308";

/** What is wrong, after the value's name. @param kind of the value, for names that are not known */
export function faultText(fault: SchemaFault, name: string, kind = "property"): string {
  const { keyword, params, data } = fault;
  const got = show(data);
  const limit = show(params["limit"]);
  switch (keyword) {
    case "type":
      return `${name} must be ${typesText([params["type"]])}, got ${got}`;
    case "const":
      return `${name} must be ${show(params["allowedValue"])}, got ${got}`;
    case "enum":
      return `${name} must be one of ${listOf(params["allowedValues"])}, got ${got}`;
    case "required":
      return `${name} is required`;
    case "additionalProperties":
      return `unknown ${kind} ${name}; known are ${keysOf(fault.parentSchema?.["properties"])}`;
    case "minItems":
      return `${name} must have at least ${limit} items, got ${sizeOf(data)}`;
    case "maxItems":
      return `${name} must have at most ${limit} items, got ${sizeOf(data)}`;
    case "minLength":
      return `${name} must have at least ${limit} characters, got ${sizeOf(data)}`;
    case "maxLength":
      return `${name} must have at most ${limit} characters, got ${sizeOf(data)}`;
    case "minimum":
      return `${name} must be at least ${limit}, got ${got}`;
    case "maximum":
      return `${name} must be at most ${limit}, got ${got}`;
    case "exclusiveMinimum":
      return `${name} must be more than ${limit}, got ${got}`;
    case "exclusiveMaximum":
      return `${name} must be less than ${limit}, got ${got}`;
    default:
      return `${name} ${fault.message ?? "has a wrong shape"}, got ${got}`;
  }
}

/** `/tags/3` below `input` → `input.tags[3]`; the property itself where it is missing or unknown. */
export function faultPath(fault: SchemaFault, root = ""): string {
  const segments = fault.instancePath.split("/").slice(1).map(unescapePointer);
  const property = fault.params["missingProperty"] ?? fault.params["additionalProperty"];
  if (typeof property === "string") segments.push(property);
  return segments.reduce((path, segment) => {
    if (/^\d+$/.test(segment)) return `${path}[${segment}]`;
    const member = cutText(segment, SHOWN_CHARACTERS_MAX).toWellFormed();
    return path === "" ? member : `${path}.${member}`;
  }, root);
}

/**
 * The fault to tell of those that a validator reports for one value. For alternatives it reports why each of them does not
 * fit, and then that none does. The caller meant the one with the value's own `kind`, or the one that fits best.
 */
export function mainFault(faults: readonly SchemaFault[]): SchemaFault | undefined {
  const last = faults.at(-1);
  if (last === undefined || !ALTERNATIVES.has(last.keyword)) return last;
  const chosen = `${last.schemaPath}/${chosenAlternative(last)}/`;
  const own = faults.filter(({ schemaPath }) => schemaPath.startsWith(chosen));
  if (own.length > 0) return mainFault(own);

  const all = faults.filter(({ keyword }) => !ALTERNATIVES.has(keyword));
  const [first, second] = all.toSorted((a, b) => depthOf(b) - depthOf(a));
  if (first === undefined) return last;
  const isAbout = (keyword: string): boolean =>
    all.every((fault) => fault.keyword === keyword && fault.instancePath === first.instancePath);
  if (isAbout("type")) {
    return { ...first, params: { type: all.map(({ params }) => params["type"]) } };
  }
  if (isAbout("const")) {
    const allowedValues = all.map(({ params }) => params["allowedValue"]);
    return { ...first, keyword: "enum", params: { allowedValues } };
  }
  const isBest = second === undefined || depthOf(first) > depthOf(second);
  return isBest ? first : { ...last, message: "must have one of its allowed forms" };
}

const ALTERNATIVES: ReadonlySet<string> = new Set(["anyOf", "oneOf"]);

/** The index of the only alternative whose constant properties the value has; -1 when they do not tell. */
function chosenAlternative({ schema, data }: SchemaFault): number {
  if (!Array.isArray(schema)) return -1;
  const fits = schema.map((alternative) => {
    const properties = memberOf(alternative, "properties");
    if (typeof properties !== "object" || properties === null) return false;
    const names = Object.keys(properties).filter(
      (name) => memberOf(memberOf(properties, name), "const") !== undefined,
    );
    return (
      names.length > 0 &&
      names.every((name) => memberOf(memberOf(properties, name), "const") === memberOf(data, name))
    );
  });
  return fits.indexOf(true) === fits.lastIndexOf(true) ? fits.indexOf(true) : -1;
}

function memberOf(value: unknown, name: string): unknown {
  return Object.getOwnPropertyDescriptor(Object(value), name)?.value;
}

/** A value that came, short enough for a message. */
export function show(value: unknown): string {
  if (Array.isArray(value)) return "an array";
  if (typeof value === "object" && value !== null) return "an object";
  // What JSON.parse makes of 1e400. Its text is not known here, and JSON.stringify would call it null.
  if (value === Infinity) return `a number above ${DOUBLE_MAX}`;
  if (value === -Infinity) return `a number below -${DOUBLE_MAX}`;
  return cutText(JSON.stringify(value) ?? "nothing", SHOWN_CHARACTERS_MAX);
}

function unescapePointer(segment: string): string {
  return segment.replaceAll("~1", "/").replaceAll("~0", "~");
}

function depthOf({ instancePath, keyword }: SchemaFault): number {
  // What is missing or unknown is a property of the value.
  const isInside = keyword === "required" || keyword === "additionalProperties";
  return instancePath.split("/").length + (isInside ? 1 : 0);
}

const TYPES: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  integer: "a whole number",
  boolean: "true or false",
  object: "an object",
  array: "an array",
};

/** Optional properties also take null; a message that says so each time would hide what is wanted. */
function typesText(types: readonly unknown[]): string {
  const names = types.flat().flatMap((type) => String(type).split(","));
  const wanted = names.filter((name) => name !== "null").map((name) => TYPES[name] ?? name);
  return wanted.length === 0 ? "null" : [...new Set(wanted)].join(" or ");
}

function sizeOf(value: unknown): number {
  return typeof value === "string" || Array.isArray(value) ? value.length : 0;
}

function keysOf(properties: unknown): string {
  return typeof properties === "object" && properties !== null
    ? Object.keys(properties).join(", ")
    : "none";
}

function listOf(values: unknown): string {
  if (!Array.isArray(values)) return String(values);
  return values.filter((value) => value !== null).join(", ");
}

/** The faults of a check's last run. They refer to the checked value, which the check would keep in memory until its next run. */
export function takeFaults<Fault>(check: { errors?: readonly Fault[] | null }): readonly Fault[] {
  const faults = check.errors ?? [];
  check.errors = null;
  return faults;
}
