import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 7599a007", (t) => testUpgrade(t, "7599a007"));
