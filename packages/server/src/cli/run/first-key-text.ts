/** Says what the administrator's key is. Nothing else ever shows it. */
export function firstKeyText(key: string): string {
  return (
    `\nThe administrator's API key, shown only now:\n\n  ${key}\n\n` +
    "Keep it in a safe place. To use it here: baton login\n"
  );
}
