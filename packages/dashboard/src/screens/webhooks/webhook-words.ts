import type { Webhook } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";

export const SCHEME_NAMES = { standard: "Standard Webhooks", github: "GitHub", stripe: "Stripe" };

/** What an accepted delivery does. */
export function targetText({ task, workflow, signal, emit }: Webhook): string {
  if (emit !== null) return visibleText(`Emits ${emit}`);
  if (task !== null) return visibleText(`Submits a job of ${task}`);
  const run = workflow === null ? "a run" : `a run of ${workflow}`;
  return visibleText(signal === null ? `Starts ${run}` : `Sends “${signal}” to ${run}`);
}
