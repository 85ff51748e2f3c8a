import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 0b5a27991", (t) => testUpgrade(t, "0b5a27991"));
