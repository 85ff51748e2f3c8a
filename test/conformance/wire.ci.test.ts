/** Each SDK's worker plays one scenario of the protocol at every commit. wire.slow.test.ts plays the others. */
import { describeScenario, SCENARIOS } from "./wire-player.ts";

describeScenario(SCENARIOS[0]);
