import { AppError } from "./errors.ts";

/** Baton's SDKs for TypeScript and Python before 0.5, which is the first release with one for Go. */
const TOO_OLD = /^(?:baton-sdk-js|batonq)\/0\.[1-4]\.\S*/;

/**
 * Refuses an SDK of Baton that names a release before 0.5. Any other caller passes, because the name of a third party's SDK or of an
 * HTTP library says nothing about its age.
 *
 * The error has a code of its own, since an outbox's relay would quarantine its entries at `invalid_argument`.
 *
 * @param name as in a worker's `Hello`, or a user agent
 * @throws AppError sdk_too_old
 */
export function requireSupportedSdk(name = ""): void {
  const [sdk] = TOO_OLD.exec(name) ?? [];
  if (sdk === undefined) return;
  throw new AppError(
    "sdk_too_old",
    `The SDK ${sdk} is too old for this server, which needs 0.5 or newer. Upgrade ${sdk.startsWith("batonq") ? "batonq" : "@baton/sdk"} ` +
      "in this program, and follow the upgrade steps in Baton's changelog.",
    { sdk },
  );
}

/** Whether an SDK can run the older form of functions, `workflow({ run })` or `@workflow`. @param name as in a worker's `Hello` */
export function hasOlderForm(name: string): boolean {
  return /^(?:baton-sdk-js|batonq)\/0\.5\./.test(name);
}
