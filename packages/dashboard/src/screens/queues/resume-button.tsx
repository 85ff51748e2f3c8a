import { Play } from "lucide-react";

import { type PauseTarget, resume } from "../../api/queries.ts";
import { visibleText } from "../../json/format-json.ts";
import { ChangeButton } from "../../parts/change-button.tsx";

interface ResumeButtonProps extends PauseTarget {
  readonly shortcut?: string | undefined;
}

/** The first screen has this button, and must not load the forms that `<PauseButton>` needs. */
export function ResumeButton({ kind, name, shortcut }: ResumeButtonProps) {
  return (
    <ChangeButton
      needs="holds:change"
      aria-keyshortcuts={shortcut}
      aria-label={`Resume ${visibleText(name)}`}
      onPress={(send) => resume(send, { kind, name })}
    >
      <Play size={14} aria-hidden="true" />
      Resume
    </ChangeButton>
  );
}
