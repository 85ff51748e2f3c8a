/** Checks that an embedded server can take what a transaction writes: `outboxProof` in docs/protocol.md. */
import { BatonError } from "../base/errors.ts";
import { warnOnce } from "../base/warn-once.ts";

/** How long a passed check is cached. Privileges can change while the application runs. */
const VALID_MS = 5_000;

const proofs = new Map<string, OutboxProof>();
let relayCount = 0;

/** Sets the check for all clients of this address. @param statement undefined ends the checks */
export function setOutboxProof(address: string, statement: string | undefined): void {
  if (statement === undefined) proofs.delete(address);
  else proofs.set(address, new OutboxProof(statement));
}

export function outboxProofOf(address: string): OutboxProof | undefined {
  return relayCount === 0 ? proofs.get(address) : undefined;
}

/** Suspends the checks while a relay runs in this process, because the relay delivers the entries that the server cannot read. */
export function whileRelaying(relay: Promise<void>): Promise<void> {
  relayCount += 1;
  return relay.finally(() => (relayCount -= 1));
}

export class OutboxProof {
  readonly #statement: string;
  #passed = { untilMs: 0, databases: new Set<string>(), clients: new WeakSet<object>() };

  constructor(statement: string) {
    this.#statement = statement;
  }

  /** Whether this database client object has passed the check recently. */
  covers(client: unknown): boolean {
    const { untilMs, clients } = this.#passed;
    return performance.now() < untilMs && client instanceof Object && clients.has(client);
  }

  /** @param database identifies the client's database @throws BatonError invalid_config, with the remedy */
  async require(
    client: unknown,
    database: string,
    ask: (statement: string) => Promise<string | undefined>,
  ): Promise<void> {
    const nowMs = performance.now();
    if (nowMs >= this.#passed.untilMs)
      this.#passed = { untilMs: nowMs + VALID_MS, databases: new Set(), clients: new WeakSet() };
    const { databases, clients } = this.#passed;
    const verdict = databases.has(database) ? undefined : await ask(this.#statement);
    const [, severity, message = ""] = /^(\w+) (.*)/s.exec(verdict ?? "") ?? [];
    if (severity === "error") throw new BatonError("invalid_config", message, { option: "tx" });
    if (severity !== undefined) warnOnce(message.replace(/\.$/, ""), "The entry is written.");
    databases.add(database);
    if (client instanceof Object) clients.add(client);
  }
}
