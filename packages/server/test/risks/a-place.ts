import assert from "node:assert/strict";
import type { TestContext } from "node:test";

import { runInProcess } from "../cli-in-process.ts";
import { aNamespace } from "../deployments/a-namespace.ts";
import type { TestedBaton } from "../functions/a-baton.ts";
import { shellWords } from "./shell-words.ts";

export type Place = Awaited<ReturnType<typeof aPlace>>;

/** A namespace with the task `idle`, and the terminal of somebody who works in another one. */
export async function aPlace(baton: TestedBaton, t: TestContext) {
  const own = aNamespace(baton, t);
  await own.client.tasks.put({ name: "idle" });
  const { address, databaseUrl } = baton.server;
  const env = { BATON_ADDRESS: address, BATON_OUTBOX_DATABASE_URL: databaseUrl };
  const shell = async (command: string) => runInProcess(await shellWords(command), { env });
  const run = async (command = "") => {
    const { exitCode, stdout, stderr } = await shell(command);
    assert.equal(exitCode, 0, `${command}: ${stderr}`);
    return stdout;
  };
  /** In its text, OWN is the id of the namespace. */
  const query = (text: string, ...values: unknown[]) =>
    baton.pool.query(
      text.replaceAll("OWN", `(select id from baton.namespace where name = '${own.namespace}')`),
      values,
    );
  return { ...own, baton, t, shell, run, query };
}
