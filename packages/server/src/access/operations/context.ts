import type { EngineContext } from "../../engine/operations/context.ts";
import type { Identities } from "../dispatch/identities.ts";

export type AccessContext = EngineContext & { readonly identities: Identities };
