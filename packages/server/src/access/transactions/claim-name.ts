import { AppError } from "../../base/errors.ts";
import { hashText } from "../../base/hash-text.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import type { TokenIdentity } from "../domain/access.ts";
import { tokenNameClaim, tokenNameIsFresh } from "../store/token-name.ts";

const SUFFIX_CHARACTERS = 12;

/**
 * The name of a token's holder, which no other subject has. If another subject was first to use the name `ada`, this one is
 * `ada#` and a hash of its issuer and subject.
 *
 * @throws AppError unauthenticated, unavailable
 */
export async function claimName(db: Database, identity: TokenIdentity): Promise<string> {
  const { name, isNameUnique, issuer, subject } = identity;
  if (isNameUnique) return name;
  const holder = hashText(JSON.stringify([issuer, subject]));
  for (const candidate of [name, `${name}#${holder.slice(0, SUFFIX_CHARACTERS)}`]) {
    const claim = async (): Promise<boolean> =>
      (await tokenNameIsFresh(db, candidate, holder)) || tokenNameClaim(db, candidate, holder);
    if (await withRetry(db, claim)) return candidate;
  }
  throw new AppError(
    "unauthenticated",
    `The name ${JSON.stringify(name)} belongs to another subject. Set BATON_JWT_NAME_CLAIM to a claim that is unique, such as sub.`,
    { reason: "name_taken" },
  );
}
