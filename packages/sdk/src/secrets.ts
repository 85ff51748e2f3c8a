/** The part of the client that is about secrets. */
import type { Calls } from "./services.ts";

/** A secret without its value, which the server gives only to workers. */
export interface SecretView {
  readonly name: string;
  readonly updatedAt: Date | undefined;
  /** Who set the value. */
  readonly updatedBy: string;
}

/** Values that a job's input can name as `${secret.name}`. Its worker gets them; they are never stored with the job. */
export interface Secrets {
  list(): Promise<readonly SecretView[]>;
  /** Creates or replaces a secret of 4 to 65,536 characters. @throws BatonError secret_key_missing */
  set(name: string, value: string): Promise<SecretView>;
  /** @throws BatonError secret_not_found */
  delete(name: string): Promise<void>;
  /** Encrypts all secrets with the newest key of the server, so that older keys can be removed. */
  rotateKey(): Promise<void>;
}

export function makeSecrets({ services: { secrets }, ask }: Calls): Secrets {
  return {
    list: async () => (await ask(secrets.list, {})).secrets,
    set: (name, value) => ask(secrets.put, { name, value }),
    delete: async (name) => void (await ask(secrets.delete, { name })),
    rotateKey: async () => void (await ask(secrets.rotateKey, {})),
  };
}
