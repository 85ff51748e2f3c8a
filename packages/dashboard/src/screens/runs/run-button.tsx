import type { LucideIcon } from "lucide-react";

import { Button } from "../../parts/button.tsx";

/** Makes the buttons that open the dialogs of a run or a step. */
export function runButtons(needs: "runs:change" | "runs:signal" = "runs:change") {
  return (Icon: LucideIcon, words: string, onClick: () => void, look?: "main" | "danger") => (
    <Button needs={needs} look={look ?? "plain"} onClick={onClick}>
      <Icon size={16} aria-hidden="true" />
      {words}
    </Button>
  );
}
