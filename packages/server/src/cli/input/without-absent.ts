/** Leaves out the flags that were not given. The SDK refuses a condition of a change that is `undefined`, because it may be an unset variable. */
export function withoutAbsent<Conditions extends object>(conditions: Conditions): Conditions {
  const given = { ...conditions };
  for (const [name, value] of Object.entries(conditions))
    if (value === undefined) Reflect.deleteProperty(given, name);
  return given;
}
