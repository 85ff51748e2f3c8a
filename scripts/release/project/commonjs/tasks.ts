import { task } from "@baton/sdk";

import { Method } from "@/method.js";

export const pay = task({ name: "pay", run: () => `paid by ${Method.Card}` });
