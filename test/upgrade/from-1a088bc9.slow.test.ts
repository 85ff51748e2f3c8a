import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 1a088bc9", (t) => testUpgrade(t, "1a088bc9"));
