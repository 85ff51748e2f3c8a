/** The judge of chats, with conversations that the chat of a release begins, and with tabs that keep its transport. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { randomOf } from "../../packages/torture/src/random.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import type { ReleaseCommit } from "../../scripts/revisions.ts";
import { Provider } from "../chat/providers.ts";
import { Story, type Release } from "../chat/story.ts";
import { releaseTree } from "./release-tree.ts";

for (const commit of ["5405dd86", "60945079"] as const)
  it(`conversations of ${commit} go on after an upgrade at any moment`, () => converse(commit));

async function converse(commit: ReleaseCommit): Promise<void> {
  const source = `${await releaseTree(commit)}/packages/sdk/src`;
  const release: Release = {
    ...(await import(`${source}/ai.ts`)),
    ...(await import(`${source}/chat.ts`)),
    ...(await import(`${source}/functions/function-task.ts`)),
  };

  for (let number = 0; number < sized({ usual: 24, full: 200 }); number += 1) {
    using provider = await Provider.start();
    const random = randomOf(SEED, number);
    const { faults } = await new Story(
      (count) => Math.floor(random() * count),
      provider,
      release,
    ).play();
    assert.deepEqual({ number, faults }, { number, faults: [] });
  }
}
