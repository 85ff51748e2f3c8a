/** The part of the client that is about secrets. */
import { checkOptionNames } from "../base/option-names.ts";
import type { View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/secret.ts";
import { checkMessage } from "../transport/check-message.ts";
import type { Calls } from "../transport/services.ts";

/** A secret without its value, which the server gives only to workers. */
export interface SecretView extends Omit<View<wire.Secret>, "warning"> {
  /** In the result of `set`: why the value is risky, if it is. */
  readonly warning?: string | undefined;
}

export interface SecretOptions {
  /**
   * The tasks, `webhook:<name>` and `channel:<name>` that get the value. Empty: all of them. A new secret needs this option.
   *
   * @default an existing secret keeps its tasks
   */
  readonly tasks?: readonly string[] | undefined;
}

/** Values that a job's input can name with `secret(name)`. Its worker gets them; they are never stored with the job. */
export interface Secrets {
  list(): Promise<readonly SecretView[]>;
  /** Creates or replaces a secret of 4 to 65,536 characters. @throws BatonError secret_key_missing, invalid_argument (also: the server ignored `tasks`) */
  set(name: string, value: string, options?: SecretOptions): Promise<SecretView>;
  /** @throws BatonError secret_not_found */
  delete(name: string): Promise<void>;
  /** Encrypts all secrets with the newest key of the server, so that older keys can be removed. */
  rotateKey(): Promise<void>;
}

export function makeSecrets({ services: { secrets }, ask }: Calls): Secrets {
  return {
    list: async () => (await ask(secrets.list, {})).secrets,
    set: async (name, value, options = {}) => {
      checkOptionNames(options, ["tasks"]);
      checkMessage(options);
      const { tasks } = options;
      return ask(secrets.put, { name, value, onlyTasks: tasks && { names: [...tasks] } });
    },
    delete: async (name) => void (await ask(secrets.delete, { name })),
    rotateKey: async () => void (await ask(secrets.rotateKey, {})),
  };
}
