/**
 * Knows the home of each namespace: the installation that stores its work (ADR 31). It is asked only about namespaces that do not exist
 * here, so no job waits for it.
 *
 * The first installation stores all homes, and the others keep copies. A home never changes, so a copy is never stale. Only a namespace
 * that is missing from the copy needs a query to the first installation.
 */
import { AppError } from "../../base/errors.ts";
import { NAMESPACES_MAX } from "../../base/limits.ts";
import { show } from "../../base/names.ts";
import type { Database } from "../../db/db.ts";
import { withinMs, withRetry } from "../../db/retry.ts";
import {
  awaitedText,
  conflictText,
  homeUnknown,
  wrongHome,
  type HomeView,
} from "../domain/home.ts";
import * as store from "../store/home.ts";
import { membershipGet, membershipPut, type Membership } from "../store/membership.ts";
import { reportHomes, requireFirst } from "../transactions/report-homes.ts";

export interface HomeOptions {
  readonly db: Database;
  /** The first installation's database. Absent: this server has no setting for it. */
  readonly firstDb?: Database | undefined;
  readonly publicUrl?: string | undefined;
}

/** The outbox and Kafka serve all namespaces in turn, so a wait for one delays the others. */
const FIRST_WAIT_MS_MAX = 3_000;
const FIRST_IS_DOWN = "the first installation, which stores the homes, is unavailable";

export class Homes {
  readonly #options: HomeOptions;
  #own: Membership | undefined;
  readonly #known = new Map<string, string>();
  #knownDigest = "";
  /** While this is true, calls do not wait for the first installation. The next successful sync resets it. */
  #isFirstDown = false;
  #hasToldUrl = false;

  /** Call it after the server has its lease. From then on, this database cannot join as a further installation and rename "default". */
  static async open(options: HomeOptions): Promise<Homes> {
    const homes = new Homes(options);
    if (await homes.#membership()) await homes.#load();
    return homes;
  }

  private constructor(options: HomeOptions) {
    this.#options = options;
  }

  get isSingle(): boolean {
    return this.#own === undefined;
  }

  /** The refusal of a namespace that is known to have another home. It needs no query. */
  elsewhere(namespace: string): AppError | undefined {
    const home = this.#known.get(namespace);
    const own = this.#own?.name;
    return home && own && home !== own ? wrongHome(namespace, home, own) : undefined;
  }

  /** For a namespace that does not exist here: wrong_home or home_unknown, unless it may be created here. */
  async refusalOf(namespace: string): Promise<AppError | undefined> {
    try {
      await this.#homeOf(namespace);
    } catch (error) {
      if (error instanceof AppError && error.code === "home_unknown") return error;
      throw error;
    }
    return this.elsewhere(namespace);
  }

  /** Before a namespace is created here. @throws AppError wrong_home, home_unknown, resource_exhausted */
  async claim(namespace: string): Promise<void> {
    await this.#homeOf(namespace, (await this.#membership())?.name);
    const refusal = this.elsewhere(namespace);
    if (refusal !== undefined) throw refusal;
  }

  /** @throws AppError invalid_argument, change_refused, home_unknown, resource_exhausted */
  async assign({ namespace, installation }: HomeView): Promise<void> {
    const names = new Set((await this.list()).map((home) => home.installation));
    if (!names.has(installation)) {
      const message = this.isSingle
        ? "This is a single installation, which needs no homes. See docs/installations.md."
        : `installation must be one of ${[...names].sort().join(", ")}, got ${show(installation)}`;
      throw new AppError("invalid_argument", message, { field: "installation" });
    }
    const home = await this.#homeOf(namespace, installation);
    if (home === installation) return;
    const message = `The home of namespace ${show(namespace)} is "${home}", and namespaces cannot move.`;
    throw new AppError("change_refused", message, { namespace, home });
  }

  /** While the first installation is unavailable, this installation's copy answers. */
  async list(): Promise<readonly HomeView[]> {
    const { db } = this.#options;
    const own = await this.#membership();
    if (own === undefined) return [];
    return (await this.#askFirst(own, store.homeList)) ?? withRetry(db, () => store.homeList(db));
  }

  /** Copies new homes, and reports those that the first installation has lost. @throws what an operator must repair */
  async syncOnce(): Promise<void> {
    const own = await membershipGet(this.#options.db);
    const first = own && this.#firstOf(own);
    try {
      if (own && first) await this.#exchange(own, first);
    } finally {
      await this.#load();
    }
  }

  async #exchange(stored: Membership, first: Database): Promise<void> {
    const { db, publicUrl } = this.#options;
    const own = { ...stored, firstId: (await requireFirst(first, stored.firstId)).id };
    if (stored.firstId === null) await membershipPut(db, own);
    const installations = await store.installationList(first);
    const isReported = installations.some(({ id, isAwaited }) => id === own.id && !isAwaited);
    let conflicts: string | undefined;
    if (!isReported || (await store.homeDigest(first)) !== (await store.homeDigest(db))) {
      const copy = await store.homeList(db);
      const all = await first.transaction((tx) => reportHomes(tx, own, copy));
      await store.homeAdd(db, all);
      conflicts = conflictText(copy, all);
    }
    [this.#own, this.#isFirstDown] = [own, false];
    if (conflicts !== undefined)
      throw new Error(
        `Namespaces have two homes, so their jobs can run twice: ${conflicts}. See "Restores" in docs/installations.md.`,
      );
    if (publicUrl === undefined) return;
    if (!this.#hasToldUrl) await store.installationPutUrl(first, own.name, publicUrl);
    this.#hasToldUrl = true;
    const twin = installations.find((one) => one.name !== own.name && one.publicUrl === publicUrl);
    if (twin !== undefined && first !== db)
      throw new Error(
        `Approval links lead to "${twin.name}", which has the same BATON_PUBLIC_URL. End this one's with /at/${own.name}/.`,
      );
  }

  async #load(): Promise<void> {
    const { db } = this.#options;
    const digest = await store.homeDigest(db);
    if (digest === this.#knownDigest) return;
    for (const home of await store.homeList(db)) this.#known.set(home.namespace, home.installation);
    this.#knownDigest = digest;
  }

  /** @param wanted becomes the home, if there is none */
  async #homeOf(namespace: string, wanted?: string): Promise<string | undefined> {
    const { db } = this.#options;
    const own = await this.#membership();
    if (own === undefined) return undefined;
    const copied = await withRetry(db, () => store.homeFind(db, namespace));
    const home = copied.home ?? (await this.#decidedHome(own, namespace, wanted));
    if (home !== undefined) this.#known.set(namespace, home);
    return home;
  }

  async #decidedHome(
    own: Membership,
    namespace: string,
    wanted?: string,
  ): Promise<string | undefined> {
    const { db } = this.#options;
    if (this.#firstOf(own) === undefined)
      throw homeUnknown(namespace, "this server lacks BATON_HOMES_DATABASE_URL");
    const found = await this.#askFirst(own, async (first) => {
      const before = await store.homeFind(first, namespace);
      if (wanted === undefined || before.home !== null || before.awaited.length > 0) return before;
      await store.homeClaim(first, { namespace, installation: wanted });
      return store.homeFind(first, namespace);
    });
    if (found === undefined) throw homeUnknown(namespace, FIRST_IS_DOWN);
    const { home, awaited } = found;
    if (home !== null) {
      await withRetry(db, () => store.homeAdd(db, [{ namespace, installation: home }]));
      return home;
    }
    if (awaited.length > 0) throw homeUnknown(namespace, awaitedText(awaited));
    if (wanted === undefined) return undefined;
    const message = `Cannot create namespace ${show(namespace)}: the limit is ${NAMESPACES_MAX} namespaces in "${wanted}".`;
    throw new AppError("resource_exhausted", message, { namespace });
  }

  /** @returns undefined if it does not answer. The sync reports the cause, which may name hosts that are not for every caller */
  async #askFirst<Answer>(
    own: Membership,
    ask: (first: Database) => Promise<Answer>,
  ): Promise<Answer | undefined> {
    const first = this.#firstOf(own);
    if (first === this.#options.db) return withRetry(first, () => ask(first));
    if (first === undefined || this.#isFirstDown) return undefined;
    try {
      const answer = requireFirst(first, own.firstId).then(() => ask(first));
      return await withinMs(answer, FIRST_WAIT_MS_MAX);
    } catch {
      this.#isFirstDown = true;
      return undefined;
    }
  }

  #firstOf({ id, firstId }: Membership): Database | undefined {
    return id === firstId ? this.#options.db : this.#options.firstDb;
  }

  /** Only a membership is cached, not its absence, because a single installation can become the first while its servers run. */
  async #membership(): Promise<Membership | undefined> {
    const { db } = this.#options;
    const own = this.#own ?? (await withRetry(db, () => membershipGet(db)));
    return (this.#own ??= own);
  }
}
