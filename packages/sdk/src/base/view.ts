/** The client's views are derived from the generated messages, with their fields and comments. So a new field needs no code here. */

/**
 * A message as the client shows it: read-only, and with every key.
 *
 * @typeParam Absent the fields whose empty value ("" or 0) means absent
 */
export type View<Message, Absent extends keyof Message = never> = {
  readonly [Name in keyof Message]-?:
    | ReadonlyField<Message[Name]>
    | (Name extends Absent ? undefined : never);
};

type ReadonlyField<Value> = Value extends Date | Uint8Array
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly ReadonlyField<Item>[]
    : Value extends object
      ? View<Value>
      : Value;

/** @param absent the fields whose empty value becomes `undefined` */
export function toView<Message extends object, Absent extends keyof Message = never>(
  message: Message,
  ...absent: readonly Absent[]
): View<Message, Absent> {
  const view = { ...message };
  for (const name of absent) Reflect.set(view, name, message[name] || undefined);
  // Decoded messages have every key, also those that their type marks as optional.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return view as View<Message, Absent>;
}

/** A copy without the fields that are `undefined`. @param isAbsent which other values to omit */
export function withoutAbsent<Fields extends object>(
  fields: Fields,
  isAbsent?: (value: unknown) => boolean,
): Fields {
  const copy = { ...fields };
  for (const name in copy) {
    if (copy[name] === undefined || isAbsent?.(copy[name]) === true) delete copy[name];
  }
  return copy;
}
