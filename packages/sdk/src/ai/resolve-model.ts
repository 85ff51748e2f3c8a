import { gateway, wrapLanguageModel, type LanguageModel } from "ai";

import type { Model } from "./model-interface.ts";

/** Also adapts models of older specifications. */
export function resolveModel(given: LanguageModel): Model {
  const provider = globalThis.AI_SDK_DEFAULT_PROVIDER ?? gateway;
  const model = typeof given === "string" ? provider.languageModel(given) : given;
  return wrapLanguageModel({ model, middleware: [] });
}
