/** What a row of an option table says, and the types that follow from it. */

/** Values of labels by name. `>=2.1` is a minimum version. */
export type WantedLabels = Readonly<Record<string, string>>;

/** Where a job option can be set besides a submit: `call` is `ctx.call`, and `function` the jobs that run a durable function. */
export type Place = "task" | "schedule" | "step" | "call" | "function";

type OptionType =
  /** A duration is whole milliseconds, and its name ends in `Ms`. The same name without `Ms` takes text such as `5m`. */
  | { readonly kind: "integer" | "duration"; readonly min: number; readonly max: number }
  /** 1 to `max` characters. A key has no control characters. */
  | { readonly kind: "key" | "text"; readonly max: number }
  /** At most `max` entries. */
  | { readonly kind: "tags" | "labels"; readonly max: number }
  | { readonly kind: "name" | "instant" | "boolean" }
  | { readonly kind: "choice"; readonly choices: readonly string[] }
  | { readonly kind: "group"; readonly fields: OptionTable; readonly typeName?: string };

export type Option = OptionType & {
  /** Whole sentences, without the bounds and the default. */
  readonly about: string;
  readonly default?: string | number;
  readonly places?: readonly Place[];
  /** Options that cannot be set together with it. */
  readonly excludes?: readonly string[];
  /** A field that its group must have. */
  readonly isRequired?: true;
  /** A field of the same group whose value is its lower bound. */
  readonly atLeast?: string;
  /** Stored in the column `options` of the job, where the engine reads it. */
  readonly isStored?: true;
  /** Its CLI flag, where that does not follow from its name. */
  readonly flag?: string;
};

export type OptionTable = Readonly<Record<string, Option>>;

/** The rows of a table that are assignable to `Facts`, such as `{ isRequired: true }`. */
export type RowsWith<Table, Facts> = {
  [Name in keyof Table as Table[Name] extends Facts ? Name : never]: Table[Name];
};

/** Options after they were read: durations are milliseconds, and instants are dates. */
export type OptionValues<Table> = {
  readonly [Name in keyof Table]?: Value<Table[Name]> | undefined;
} & {
  readonly [Name in keyof RowsWith<Table, { isRequired: true }>]: Value<Table[Name]>;
};

type Value<Row> = Row extends { readonly fields: infer Fields }
  ? OptionValues<Fields>
  : Row extends { readonly choices: readonly (infer Choice)[] }
    ? Choice
    : Row extends { readonly kind: infer Kind extends keyof ValueByKind }
      ? ValueByKind[Kind]
      : string;

interface ValueByKind {
  readonly boolean: boolean;
  readonly integer: number;
  readonly duration: number;
  readonly instant: Date;
  readonly tags: readonly string[];
  readonly labels: WantedLabels;
}

/** The options of a table that are set, in the order of the table. */
export function pickOptions<Table extends object, Values extends object>(
  table: Table,
  values: Values,
): { [Name in keyof Table & keyof Values]?: Exclude<Values[Name], undefined> } {
  const picked = {};
  for (const name in table) {
    const value: unknown = Reflect.get(values, name);
    if (value !== undefined) Reflect.set(picked, name, value);
  }
  return picked;
}
