import type { AppError } from "../../base/errors.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { Identities } from "../dispatch/identities.ts";

export type AccessContext = EngineContext & {
  readonly identities: Identities;
  /** The refusal of a namespace whose home is another installation. */
  readonly elsewhere: (namespace: string) => AppError | undefined;
};
