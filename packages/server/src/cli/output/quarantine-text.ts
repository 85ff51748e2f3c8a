/** A state or reason as people read it. JSON and stored data have `set_aside` for quarantined. */
export function quarantineText(value: string): string {
  return value === "set_aside" ? "quarantined" : value;
}
