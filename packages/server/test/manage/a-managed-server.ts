/** A server for the tests of keys, changes and deletions, with clients of both defaults. */
import { createClient, task, type Task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";

import { aTappedServer } from "../combinations/a-tapped-server.ts";
import type { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

export type ManagedServer = Awaited<ReturnType<typeof aManagedServer>>;

export async function aManagedServer(
  cleanup: ReturnType<typeof suiteCleanup>,
  settings: Record<string, string> = {},
) {
  const baton = await aTappedServer(cleanup, settings);
  const address = `127.0.0.1:${baton.server.grpcPort}`;
  const url = `http://127.0.0.1:${baton.server.httpPort}`;
  const warnings: string[] = [];
  const quiet = () => undefined;
  const logger = {
    debug: quiet,
    info: quiet,
    error: quiet,
    warn: (text: string) => void warnings.push(text),
  };
  const client = createClient({ address, logger });
  cleanup.after(() => client.close());
  let count = 0;
  return {
    ...baton,
    ...{ address, url, client, warnings },
    fetchClient: createFetchClient({ url }),
    /** Defines a task with a new name. Without `run`, it returns its input. */
    async aTask(options: object = {}): Promise<Task<unknown>> {
      count += 1;
      const made = task({ name: `task-${count}`, run: (input: unknown) => input, ...options });
      await client.tasks.put(made);
      return made;
    },
    reaches: (id: string, state: string) =>
      until(async () => (await client.getJob(id)).state === state),
    /** Loses the database's answer to the next commit of a transaction with this statement. */
    loseCommitOf(statement: RegExp): () => boolean {
      let isLost = false;
      baton.tap.see = ({ committed }) => {
        if (isLost || committed?.some((text) => statement.test(text)) !== true) return undefined;
        isLost = true;
        return "lose_answer";
      };
      return () => isLost;
    },
  };
}
