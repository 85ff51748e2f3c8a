/** The scenarios after the first, which wire.ci.test.ts plays. */
import { describeScenario, SCENARIOS } from "./wire-player.ts";

for (const scenario of SCENARIOS.slice(1)) describeScenario(scenario);
