import { it } from "node:test";

import { testUpgrade } from "./open-dump.ts";

it("an upgrade from 60945079", (t) => testUpgrade(t, "60945079"));
