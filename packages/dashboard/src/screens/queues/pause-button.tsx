import { Pause } from "lucide-react";
import { useState } from "react";
import { pause, type PauseTarget } from "../../api/queries.ts";
import type { Send } from "../../api/use-change.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { ReasonDialog } from "../../parts/form-dialog.tsx";
import dialog from "../../parts/dialog.module.css";
import { Select } from "../../parts/select.tsx";
import { ResumeButton } from "./resume-button.tsx";
import styles from "./pause-button.module.css";

/** What a pause does, for the user who is about to begin it. */
const CONSEQUENCES: Readonly<Record<PauseTarget["kind"], string>> = {
  namespace:
    "No job, run or schedule of this namespace starts anything new. Running jobs continue.",
  queue: "Running jobs continue. No other job of this queue starts.",
  task: "Running jobs continue. No other job of this task starts, in any queue.",
  workflow: "Running steps continue. Its runs start no other step, and new runs wait.",
  run: "Running steps continue. No other step starts.",
  schedule: "Running jobs continue. Ticks that fall into the pause are skipped.",
  key: "Running jobs continue. No other job with this value starts.",
  worker:
    "The worker finishes its running jobs, and gets no new ones. New jobs go to other workers.",
};

const HOUR_MS = 3_600_000;
const LENGTHS = [
  ["until someone resumes it", undefined],
  ["for 15 minutes", HOUR_MS / 4],
  ["for an hour", HOUR_MS],
  ["for 4 hours", 4 * HOUR_MS],
  ["for a day", 24 * HOUR_MS],
] as const;

interface PauseButtonProps extends PauseTarget {
  readonly isPaused: boolean;
  readonly look?: "plain" | "quiet";
  /** What the button says while nothing is paused. */
  readonly words?: string;
  readonly shortcut?: string;
}

/** Pauses something, or lets it go on. */
export function PauseButton({ isPaused, ...props }: PauseButtonProps) {
  const [isAsking, setAsking] = useState(false);
  const { kind, name, look = "plain", words = "Pause", shortcut } = props;
  return (
    <>
      {isPaused ? (
        <ResumeButton kind={kind} name={name} shortcut={shortcut} />
      ) : (
        <Button
          needs="holds:change"
          look={look}
          aria-keyshortcuts={shortcut}
          aria-label={look === "quiet" ? `${words} ${visibleText(name)}` : undefined}
          onClick={() => setAsking(true)}
        >
          <Pause size={14} aria-hidden="true" />
          {words}
        </Button>
      )}
      {isAsking && (
        <PauseDialog target={{ kind, name }} action={words} onClose={() => setAsking(false)} />
      )}
    </>
  );
}

interface PauseDialogProps {
  readonly target: PauseTarget;
  readonly action: string;
  readonly onClose: () => void;
}

function PauseDialog({ target: { kind, name }, action, onClose }: PauseDialogProps) {
  const [length, setLength] = useState(0);
  const [thenStops, setThenStops] = useState(false);
  const submit = (send: Send, reason: string | undefined) => {
    const lengthMs = LENGTHS[length]?.[1];
    const until =
      lengthMs === undefined ? undefined : new Date(send.startedAtMs + lengthMs).toISOString();
    return pause(
      send,
      { kind, name },
      {
        reason,
        until: thenStops ? undefined : until,
        ...(kind === "worker" && { thenStops }),
      },
    );
  };
  return (
    <ReasonDialog
      title={`${action} ${visibleText(name)}?`}
      consequence={CONSEQUENCES[kind]}
      action={action}
      onSubmit={submit}
      onClose={onClose}
    >
      {kind === "worker" && (
        <label className={styles.choice}>
          <input
            type="checkbox"
            checked={thenStops}
            onChange={(event) => setThenStops(event.target.checked)}
          />
          Then end the worker
        </label>
      )}
      {!thenStops && (
        <label>
          How long
          <Select
            className={dialog.select}
            value={length}
            options={LENGTHS.map(([text], index) => [index, text])}
            onChange={(index) => setLength(Number(index))}
          />
        </label>
      )}
    </ReasonDialog>
  );
}
