/** What PostgreSQL or the way to it says becomes an error for the person who set DATABASE_URL. */
import { CONNECTION_FAILED, isCertificateError, isFull } from "../db/errors.ts";
import { CliError } from "../base/shell/cli-error.ts";

/**
 * Runs `work`.
 *
 * @throws CliError database_unusable in place of what the driver throws; everything else as it is
 */
export async function explainingDatabaseErrors<Result>(
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const reason = reasonOf(error);
    if (reason === undefined) throw error;
    throw new CliError(
      "database_unusable",
      `Cannot use the database: ${reason}. ${remedyFor(error)}`,
      {},
      { cause: error },
    );
  }
}

/** What to do about an error of a connection. */
export function remedyFor(error: unknown): string {
  const remedy: unknown = Reflect.get(Object(error), "remedy");
  if (typeof remedy === "string") return remedy;
  if (isFull(error))
    return "No connection is free. Close some, or raise the pool size or the connection limit.";
  return isCertificateError(error)
    ? "Check the spelling of sslmode in DATABASE_URL, and name a private CA with sslrootcert."
    : "Check DATABASE_URL, and that PostgreSQL runs there and accepts this user.";
}

function reasonOf(error: unknown): string | undefined {
  // A name with several addresses: one error for each.
  if (error instanceof AggregateError) {
    const reasons = error.errors.map(reasonOf);
    return reasons.includes(undefined) ? undefined : reasons.join(", ");
  }
  if (!(error instanceof Error) || !("code" in error) || typeof error.code !== "string") {
    return undefined;
  }
  const isSqlState = /^[0-9A-Z]{5}$/.test(error.code) && "severity" in error;
  const isNetwork =
    error.code === CONNECTION_FAILED ||
    ("syscall" in error && (error.syscall === "connect" || error.syscall === "getaddrinfo"));
  // Of a certificate that the connection string names.
  const isFile = "syscall" in error && error.syscall === "open";
  if (isCertificateError(error)) return `its certificate is not accepted: ${error.message}`;
  return isSqlState || isNetwork || isFile ? error.message : undefined;
}
