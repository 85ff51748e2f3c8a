import type { HarmlessPrograms } from "./program.ts";
import { CHATS } from "./schema-0156/chats.ts";
import { DEPLOYMENTS } from "./schema-0156/deployments.ts";
import { EMBEDDING } from "./schema-0156/embedding.ts";
import { EVENTS } from "./schema-0156/events.ts";
import { FUNCTIONS } from "./schema-0156/functions.ts";
import { ORDER } from "./schema-0156/order.ts";
import { OUTBOX } from "./schema-0156/outbox.ts";
import { PYTHON } from "./schema-0156/python.ts";
import { SERVERS } from "./schema-0156/servers.ts";

export const SCHEMA_0156: HarmlessPrograms = {
  ...CHATS,
  ...DEPLOYMENTS,
  ...EMBEDDING,
  ...EVENTS,
  ...FUNCTIONS,
  ...ORDER,
  ...OUTBOX,
  ...PYTHON,
  ...SERVERS,
};
