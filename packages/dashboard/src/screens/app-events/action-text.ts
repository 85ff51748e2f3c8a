import type { AppEventDelivery } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";

type Target = Pick<AppEventDelivery, "action" | "task" | "workflow" | "signal">;

const VERBS = {
  start: { present: "Start", past: "Started" },
  cancel: { present: "Cancel", past: "Cancelled" },
  signal: { present: "Send", past: "Sent" },
} as const;

/** What a subscription or delivery does: "Start mail", "Sent “paid” to fulfil". */
export function actionText(
  { action, task, workflow, signal }: Target,
  tense: "present" | "past" = "present",
): string {
  const message = action === "signal" ? ` “${signal ?? ""}” to` : "";
  return visibleText(`${VERBS[action][tense]}${message} ${task ?? workflow ?? ""}`);
}
