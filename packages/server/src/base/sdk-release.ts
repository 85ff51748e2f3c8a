import { AppError } from "./errors.ts";

/** Baton's SDKs before 0.6. */
const TOO_OLD = /^(baton-sdk-js|batonq|baton-sdk-go)\/0\.[1-5]\.\S*/;

const PACKAGES: Readonly<Record<string, string>> = {
  "baton-sdk-js": "@baton/sdk",
  batonq: "batonq",
  "baton-sdk-go": "Baton's Go module",
};

/**
 * Refuses an SDK of Baton that names a release before 0.6. Any other caller passes, because the name of a third party's SDK or of an
 * HTTP library says nothing about its age.
 *
 * The error has a code of its own, since an outbox's relay would quarantine its entries at `invalid_argument`.
 *
 * @param name as in a worker's `Hello`, or a user agent
 * @throws AppError sdk_too_old
 */
export function requireSupportedSdk(name = ""): void {
  const [sdk, language = ""] = TOO_OLD.exec(name) ?? [];
  if (sdk === undefined) return;
  throw new AppError(
    "sdk_too_old",
    `The SDK ${sdk} is too old for this server, which needs 0.6 or newer. Upgrade ${PACKAGES[language]} ` +
      "in this program, and follow the upgrade steps in Baton's changelog.",
    { sdk },
  );
}
