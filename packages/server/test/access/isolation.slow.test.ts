/** The calls that isolation.ci.test.ts leaves out. */
import { describe } from "node:test";

import { tryCalls } from "./try-calls.ts";

describe("another namespace with the same names", () => void tryCalls("slow"));
