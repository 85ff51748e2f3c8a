/** `node scripts/notices.ts FOLDER FILE` writes the licence notices of a wheel or an image, and fails if one is missing. */
import { writeFileSync } from "node:fs";

import { licensesBelow } from "./build/notices.ts";

const [folder = "", file = ""] = process.argv.slice(2);
writeFileSync(file, licensesBelow(folder));
