import type { LucideIcon } from "lucide-react";

import { Button } from "../../parts/button.tsx";

/** Makes the buttons that change a run or a step. All are disabled while a change is pending. */
export function changeButtons(
  isPending: boolean,
  needs: "runs:change" | "runs:signal" = "runs:change",
) {
  return (Icon: LucideIcon, words: string, onClick: () => void, look?: "main" | "danger") => (
    <Button needs={needs} look={look ?? "plain"} onClick={onClick} disabled={isPending}>
      <Icon size={16} aria-hidden="true" />
      {words}
    </Button>
  );
}
