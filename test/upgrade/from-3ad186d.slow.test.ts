import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 3ad186d", (t) => testUpgrade(t, "3ad186d"));
