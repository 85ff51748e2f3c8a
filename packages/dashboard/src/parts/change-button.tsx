import type { ComponentProps } from "react";

import { useChange, type Change, type Work } from "../api/use-change.ts";
import { Button } from "./button.tsx";
import { Fault } from "./note.tsx";

interface ChangeButtonProps extends Omit<ComponentProps<typeof Button>, "onClick"> {
  readonly onPress: Work;
  /** Shown only if the server has refused the change. */
  readonly faultTitle?: string;
}

/** A button that changes something without a question. */
export function ChangeButton({ onPress, faultTitle, disabled, ...attributes }: ChangeButtonProps) {
  const change = useChange();
  return (
    <>
      <Button
        {...attributes}
        disabled={disabled === true || change.isBusy}
        onClick={() => change.start(onPress)}
      />
      <ChangeFault change={change} title={faultTitle} />
    </>
  );
}

const UNKNOWN = "The outcome is unknown";

const DOUBTS = {
  lost: [UNKNOWN, "The change may have been made. It is safe to press the button again."],
  refused_after_lost: [
    UNKNOWN,
    "This press was refused. An earlier press got no answer, and may have made the change.",
  ],
  unknowable: [UNKNOWN, "Check whether the change was made, for example in another tab."],
  done_before: [
    "An earlier press has already made a change",
    "It used what was entered then. Check the result, for example in another tab.",
  ],
} as const;

interface ChangeFaultProps {
  readonly change: Change;
  /** Shown only if the server has refused the change. */
  readonly title?: string | undefined;
}

/** Why a change has not succeeded. It claims no outcome that the page does not know. */
export function ChangeFault({ change, title = "That did not work" }: ChangeFaultProps) {
  if (change.failure === undefined) return null;
  const { kind, error } = change.failure;
  if (kind === "refused") return <Fault error={error} title={title} />;
  const [doubt, advice] = DOUBTS[kind];
  return (
    <Fault error={error} title={doubt}>
      <p>{advice}</p>
      {(kind === "unknowable" || kind === "done_before") && (
        <p>
          <Button onClick={change.reset}>I have checked: allow a new change</Button>
        </p>
      )}
    </Fault>
  );
}
