/** Stores the installation's settings that this server was given ("states"), and adopts the others from the database. */
import { isDeepStrictEqual } from "node:util";

import type { Logger } from "pino";

import { AuditLog } from "../../access/dispatch/audit-log.ts";
import { auditWriter } from "../../access/dispatch/audit-writer.ts";
import { auditInsert } from "../../access/store/audit.ts";
import type { Config } from "../../config/config.ts";
import { settingDocs } from "../../config/settings.ts";
import type { Retention } from "../../engine/background/dispatch/pruner.ts";
import { readShared, type SharedConfig, type Stated } from "../../config/shared-settings.ts";
import type { Database, Db } from "../../db/db.ts";
import { RISKS } from "../../engine/risks/domain/risks.ts";
import type { SecretKeys } from "../../engine/secrets/transactions/secrets.ts";
import {
  changesOf,
  KEYS,
  keysLacked,
  leftoverSettings,
  settingsInForce,
} from "../domain/agreement.ts";
import {
  keyIdsInUse,
  settingList,
  settingLock,
  settingPut,
  settingSettle,
} from "../store/setting.ts";

interface SharedSettingsOptions extends Pick<Config, "serverName" | "stated" | "audit"> {
  readonly db: Database;
  readonly logger: Logger;
  readonly secretKeys: SecretKeys;
  /** Stated only where the installation has no value. */
  readonly proposed?: Stated;
}

/** Many parts of the server read these settings only at their start, so a change needs a restart. */
const NEEDS_RESTART = /_BYTES_MAX$|^BATON_(VALUE_STORE|S3_|CHANNEL_)/;

export class SharedSettings {
  readonly #options: SharedSettingsOptions;
  #stated: Stated;
  /** What this server has last stored. */
  #stored: Stated | undefined;
  #texts: Stated = {};
  #config = readShared({});

  /** Before the server takes its lease. */
  static async open(options: SharedSettingsOptions): Promise<SharedSettings> {
    const { db, logger, stated, serverName } = options;
    const settings = new SharedSettings(options);
    const own = await settings.#store(0);
    const stored = await settingList(db);
    settings.#apply(settingsInForce(stated, stored));
    const adopted = Object.entries(stored.values).filter(
      ([name, value]) => value && name !== KEYS && !(name in stated),
    );
    if (adopted.length > 0)
      logger.info({ settings: Object.fromEntries(adopted) }, "adopted the stored settings");
    const running = { ...stored.running, [serverName]: own };
    const defaults = Object.fromEntries(settingDocs().map((one) => [one.name, one.defaultText]));
    const leftovers = leftoverSettings(
      { ...stored, running },
      { ...defaults, ...options.proposed },
    );
    for (const [name, value] of leftovers)
      logger.warn(
        `The stored setting ${name}=${value} still applies, although no running server sets it. ` +
          `To keep it without this warning, set it. To return to the default, start once with ${name}=${defaults[name] || "<the default in docs/configuration.md>"}`,
      );
    for (const { message } of keysLacked(running, await keyIdsInUse(db)))
      logger.warn(`${message} ${RISKS.secrets_key_missing.remedy}`);
    return settings;
  }

  private constructor(options: SharedSettingsOptions) {
    this.#options = options;
    this.#stated = options.stated;
  }

  /** As of the last refresh. */
  get config(): SharedConfig {
    return this.#config;
  }

  /** For a reload, which the next refresh stores. Removing a setting from a running server states its default. */
  restate(name: string, value: string | undefined): void {
    if ((value ?? "") === (this.#stated[name] ?? "")) return;
    this.#stated = { ...this.#stated, [name]: value ?? "" };
    this.#apply({ ...this.#texts, [name]: value ?? "" });
  }

  async refreshOnce(): Promise<void> {
    const { db, logger } = this.#options;
    await this.#store(1);
    const stored = await settingList(db);
    const texts = settingsInForce(this.#stated, stored);
    const late = Object.keys(texts).filter(
      (name) => NEEDS_RESTART.test(name) && texts[name] !== (this.#texts[name] ?? ""),
    );
    if (late.length > 0)
      logger.warn(
        { settings: late },
        "another server has changed these settings; restart this one",
      );
    this.#apply(texts);
  }

  /** For a pass that deletes. It is read anew, because another server may just have raised it. */
  async retention(): Promise<Retention> {
    const { db, serverName } = this.#options;
    await settingSettle(db, serverName);
    const texts = settingsInForce(this.#stated, await settingList(db));
    const isDeadDaysSet = Boolean(texts["BATON_RETENTION_DEAD_DAYS"]);
    return { ...readShared(texts).retention, isDeadDaysSet };
  }

  #apply(texts: Stated): void {
    if (!isDeepStrictEqual(texts, this.#texts)) this.#config = readShared(texts);
    this.#texts = texts;
  }

  /**
   * Stores nothing while another running server has the same name, because this server may yet be refused for that.
   * @param ownLeaseCount 0 before this server has its lease, then 1
   * @returns all that it states
   */
  async #store(ownLeaseCount: number): Promise<Stated> {
    const { db, logger, serverName, secretKeys, proposed = {} } = this.#options;
    const ids = (await secretKeys()).map(({ id }) => id).join(",");
    const stated = { ...this.#stated, ...(ids && { [KEYS]: ids }) };
    if (isDeepStrictEqual(stated, this.#stored)) return stated;
    await db.transaction(async (tx) => {
      if ((await settingLock(tx, serverName)) > ownLeaseCount) return;
      const { values: before } = await settingList(tx);
      const values = Object.fromEntries([
        ...Object.entries(proposed).filter(([name]) => !before[name]),
        // A reload must not undo what later servers have stored for its other settings.
        ...Object.entries(stated).filter(([name, value]) => value !== this.#stored?.[name]),
      ]);
      await settingPut(tx, serverName, { stated, values });
      const changes = changesOf(values, { ...proposed, ...before });
      await this.#audit(tx, changes);
      tx.onCommit(() => {
        this.#stored = stated;
        if (changes.length > 0)
          logger.info({ changes }, "changed the settings of the installation");
      });
    });
    return stated;
  }

  /** Writes audit records even if this server keeps no audit log: a script keeps none, but changes the settings of servers that do. */
  async #audit(tx: Db, changes: readonly string[]): Promise<void> {
    const { db, serverName: server, audit: target = "database" } = this.#options;
    const log = new AuditLog({
      server,
      write: target === "database" ? (link) => auditInsert(tx, link) : auditWriter(target, db),
    });
    const caller = { name: `server ${server}`, permissions: new Set<never>() };
    for (const object of changes)
      log.add(caller, { operation: "settingPut", object, result: "ok" });
    await log.flushOnce();
  }
}
