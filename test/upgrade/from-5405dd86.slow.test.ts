import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 5405dd86", (t) => testUpgrade(t, "5405dd86"));
