/** What an installation tells the first one: when it joins, and again whenever the first may have lost it. */
import { AppError } from "../../base/errors.ts";
import type { Db } from "../../db/db.ts";
import { INSTALLATIONS_MAX, type HomeView } from "../domain/home.ts";
import { homeAdd, homeList, installationReport } from "../store/home.ts";
import { membershipGet, type Membership } from "../store/membership.ts";

/** @param firstId null: any first installation will do @throws AppError invalid_config */
export async function requireFirst(db: Db, firstId: string | null): Promise<Membership> {
  const found = await membershipGet(db);
  if (found === undefined)
    throw wrongUrl("an installation without a name. Start the first one with BATON_INSTALLATION");
  if (found.firstId !== found.id) throw wrongUrl(`"${found.name}", not to the first installation`);
  if ((firstId ?? found.id) !== found.id)
    throw wrongUrl(`"${found.name}", which is not the database that this installation has joined`);
  return found;
}

/** @returns all homes that the first has then @throws AppError invalid_config */
export async function reportHomes(
  firstTx: Db,
  own: Membership,
  homes: readonly HomeView[],
): Promise<readonly HomeView[]> {
  if (!(await installationReport(firstTx, own))) {
    throw new AppError(
      "invalid_config",
      `Another database is the installation "${own.name}", or there are ${INSTALLATIONS_MAX} installations already. Check BATON_INSTALLATION and DATABASE_URL.`,
    );
  }
  await homeAdd(firstTx, homes);
  return homeList(firstTx);
}

function wrongUrl(target: string): AppError {
  return new AppError("invalid_config", `BATON_HOMES_DATABASE_URL leads to ${target}.`);
}
