import type { Identities } from "../../api/identities.ts";
import type { EngineContext } from "../../engine/operations/context.ts";

export type AccessContext = EngineContext & { readonly identities: Identities };
