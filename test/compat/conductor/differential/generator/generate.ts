import { Dice } from "../dice.ts";
import type { Scenario } from "../scenario.ts";
import type { Draft } from "./draft.ts";
import { workflow } from "./nested-tasks.ts";
import { workflowInput } from "./parameters.ts";

/** The same seed and number always give the same scenario. Every fourth one is small. */
export function generateScenario(seed: number, number: number): Scenario {
  const dice = new Dice(`${seed} ${number}`);
  const isSmall = number % 4 === 0;
  const draft: Draft = {
    dice,
    taskDefinitions: [],
    workflowDefinitions: [],
    references: 0,
    size: isSmall ? 4 : dice.between(5, 14),
    hasTimers: dice.chance(0.1),
  };
  const main = workflow({ draft, level: 0, isParallel: false }, false);
  return {
    taskDefinitions: draft.taskDefinitions,
    workflowDefinitions: [...draft.workflowDefinitions, main],
    start: {
      name: main.name,
      input: workflowInput({ draft }),
      ...dice.maybe(0.5, { version: 1 }),
      ...dice.maybe(0.4, { correlationId: "order-1" }),
      ...dice.maybe(0.2, { priority: dice.between(1, 99) }),
      ...dice.maybe(0.15, { taskToDomain: { "*": dice.pick(["blue", "idle,NO_DOMAIN", "x,y"]) } }),
    },
    policy: {
      seed: `${seed} ${number} policy`,
      actionsMax: isSmall ? 10 : 18,
      failures: dice.pick([0.1, 0.3, 0.5]),
      interventions: dice.pick([0.05, 0.15, 0.3]),
    },
  };
}
