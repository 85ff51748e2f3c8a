import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 90241035", (t) => testUpgrade(t, "90241035"));
