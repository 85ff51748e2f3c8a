/** A refused login is repeated as libpq does, the other way, and with a new password. */
import type { Host } from "../connection-string.ts";
import { hasNoTls, isLoginRefused, isWayRefused } from "../errors.ts";
import type { Login } from "./client.ts";

interface Logins {
  readonly hosts: readonly Host[];
  /** Has the way in use. */
  readonly login: Login;
  readonly useWay: (connectionString: string) => void;
}

/** @param refusal of the first try, which took `way` @throws the most telling refusal */
export async function logInAgain<Client>(
  { hosts, login, useWay }: Logins,
  { refusal, way }: { readonly refusal: unknown; readonly way: string | undefined },
  connect: () => Promise<Client>,
): Promise<Client> {
  const own = hosts.find(({ ways }) => ways.some((one) => one === way))?.ways ?? [];
  // The same way comes first: an expired password must not end encryption.
  const isRenewed = login.currentPassword !== undefined && isLoginRefused(refusal);
  const others = own.filter((one) => one !== way);
  let told = { refusal, way };
  // A search may have found the primary elsewhere meanwhile.
  const use = (next: string | undefined): void => {
    if (next !== undefined && own.some((one) => one === login.connectionString)) useWay(next);
  };
  for (const next of isRenewed ? [way, ...others] : others) {
    use(next);
    try {
      return await connect();
    } catch (error) {
      if (!isWayRefused(error)) throw error;
      if (hasNoTls(told.refusal)) told = { refusal: error, way: next };
    }
  }
  use(told.way);
  throw told.refusal;
}
