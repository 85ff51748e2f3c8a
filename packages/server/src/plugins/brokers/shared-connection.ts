/** A connection that is opened on first use, and again after it was lost. */
export interface SharedConnection<Connection> {
  readonly get: () => Promise<Connection>;
  readonly close: () => Promise<void>;
}

/** Below the time that a plugin's call may take. */
export const CONNECT_MS_MAX = 5_000;

export function sharedConnection<Connection extends { close(): Promise<void> }>(
  open: (onClosed: () => void) => Promise<Connection>,
): SharedConnection<Connection> {
  let current: Promise<Connection> | undefined;
  const get = (): Promise<Connection> => {
    if (current !== undefined) return current;
    const forget = (): void => {
      if (current === opening) current = undefined;
    };
    const opening = open(forget);
    opening.catch(forget);
    return (current = opening);
  };
  return { get, close: async () => current?.then((one) => one.close()).catch(() => undefined) };
}
