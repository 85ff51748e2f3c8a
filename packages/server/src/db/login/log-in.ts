import { isLoginRefused } from "../errors.ts";
import type { CurrentPassword } from "./password.ts";

/** Repeats a refused login once if its password can be renewed, because a token may have expired since it was fetched. */
export async function logIn<Client>(
  currentPassword: CurrentPassword | undefined,
  connect: () => Promise<Client>,
): Promise<Client> {
  try {
    return await connect();
  } catch (error) {
    if (currentPassword === undefined || !isLoginRefused(error)) throw error;
    return connect();
  }
}
