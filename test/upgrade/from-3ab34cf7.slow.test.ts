import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 3ab34cf7", (t) => testUpgrade(t, "3ab34cf7"));
