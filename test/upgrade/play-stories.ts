/** Plays the stories with the packages of any tree. */
import type { TestContext } from "node:test";

import type * as Sdk from "@baton/sdk";
import type * as Server from "@baton/server";

import { aModel } from "../../packages/sdk/test/agent-fixture.ts";
import { randomOf } from "../../packages/torture/src/random.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import type { Stage } from "../stage.ts";
import { entryOf, WAIT, WAIT_MS } from "./release.ts";
import { STORIES, type Packages, type Story } from "./stories.ts";

/** A server, and the tree whose SDK uses it. */
interface Place {
  readonly address: string;
  readonly tree: string;
}

/** By story. */
export type Endings = Readonly<Record<string, unknown>>;

/** Plays up to the deployment. @param prefix of all names @returns what plays the rest */
export async function beginStories(
  t: TestContext,
  before: Place,
  { prefix = "story", caseCount = sized({ usual: 4, full: 20 }) } = {},
): Promise<(after: Place) => Promise<Endings>> {
  const { model, requests } = await aModel(t, ({ messages }) => {
    const order = `order${messages.length}`;
    const call = { id: order, tool: "refund", input: { order } };
    return messages.at(-1)?.role === "user" ? ["One moment.", call] : ["Done."];
  });
  const numbers = Array.from({ length: caseCount }, (_, number) => number);
  const stories = Object.entries(STORIES).map(([title, make], index) => {
    const random = randomOf(SEED, index);
    const draw = (count: number): number => Math.floor(random() * count);
    return { title, ...make({ name: `${prefix}-${title}`, draw, numbers, model }) };
  });
  await deployed(before, stories, ["1"], async (one, client) => one.begin?.(client));
  await deployed(before, stories, [], async (one, client) => one.queue?.(client));
  return async (after) => {
    const ends = await deployed(after, stories, ["1", "2"], (one, client) => one.finish(client));
    const byTitle = Object.fromEntries(stories.map(({ title }, index) => [title, ends[index]]));
    return { ...byTitle, prompts: requests };
  };
}

/** `embedBaton` of a tree. */
export async function embed(stage: Stage, tree: string, databaseUrl: string, serversMax?: number) {
  const { embedBaton }: typeof Server = await import(entryOf(tree, "@baton/server"));
  const baton = await embedBaton({ databaseUrl, serversMax, logger, ...WAIT });
  stage.after(() => baton.stop());
  return baton;
}

async function deployed(
  { address, tree }: Place,
  stories: readonly Story[],
  versions: readonly string[],
  play: (story: Story, client: Sdk.Client) => Promise<unknown>,
): Promise<unknown[]> {
  const packages: Packages = {
    sdk: await import(entryOf(tree, "@baton/sdk")),
    ai: await import(entryOf(tree, "@baton/sdk/ai")),
  };
  const client = packages.sdk.createClient({ address, logger, ...WAIT });
  const workers = versions.map((codeVersion) => {
    const code = stories.map((one) => one.code(packages, codeVersion));
    return packages.sdk.createWorker({
      ...{ address, logger, codeVersion, leaseMs: WAIT_MS },
      tasks: code.flatMap(({ tasks = [] }) => tasks),
      workflows: code.flatMap(({ workflows = [] }) => workflows),
    });
  });
  try {
    for (const worker of workers) await worker.start();
    return await Promise.all(stories.map((one) => play(one, client)));
  } finally {
    await Promise.all(workers.map((worker) => worker.drain()));
    client.close();
  }
}
