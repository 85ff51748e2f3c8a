import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import type { Fact } from "../../../../sdk/src/portable/retry-dangers.ts";
import {
  CHANGED_MAX,
  dismissSteps,
  unresolvedSteps,
  type ListedStep,
} from "../../api/run-changes.ts";
import type { Dismissals } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Choices, Confirm, Dialog } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import type { RunFilter } from "../../run/run-address.ts";
import { FilterWords } from "../jobs/filter-words.tsx";
import { FactChoice, factOf, type Finding } from "../runs/answer-choices.tsx";
import { Outcome, useIsOpen, useTypedCount } from "./bulk-parts.tsx";
import dialog from "../../parts/dialog.module.css";

interface Dismissal {
  readonly steps: readonly ListedStep[];
  readonly answer: Fact | undefined;
}

/** Lists the unresolved steps of a filter by workflow, name and reason, and dismisses the chosen ones. */
export function DismissDialog({
  runs,
  onClose,
}: {
  readonly runs: RunFilter;
  readonly onClose: () => void;
}) {
  const listed = useQuery(unresolvedSteps(runs));
  const [done, setDone] = useState<Dismissals["items"]>([]);
  const isOpen = useIsOpen();
  const client = useQueryClient();
  const dismissal = useMutation({
    mutationFn: async ({ steps, answer }: Dismissal) => {
      // The last first: a dismissal can rename the later steps of its run.
      for (let end = steps.length; end > 0 && isOpen.current; end -= CHANGED_MAX) {
        const { items } = await dismissSteps(
          steps.slice(Math.max(0, end - CHANGED_MAX), end),
          answer,
        );
        setDone((before) => [...items, ...before]);
      }
    },
    onSettled: () => void client.invalidateQueries({ queryKey: ["runs"] }),
  });
  const error = listed.error ?? dismissal.error;
  const { steps = [], hasMore = false } = listed.data ?? {};
  return (
    <Dialog title="Dismiss unresolved steps?" onClose={onClose}>
      <div className={dialog.fields}>
        <FilterWords filter={runs} />
        {error !== null && <Fault error={error} title="That did not work" />}
        {listed.isPending && <p>Counting …</p>}
        {listed.isSuccess && steps.length === 0 && <p>No step matches.</p>}
        {hasMore && <p>These are the steps of the newest runs. Repeat this for the others.</p>}
        {!dismissal.isIdle && <Outcome done={done} isRunning={dismissal.isPending} />}
        {dismissal.isIdle && steps.length > 0 ? (
          <Question steps={steps} onClose={onClose} onConfirm={dismissal.mutate} />
        ) : (
          <div className={dialog.buttons}>
            <Button onClick={onClose}>{dismissal.isPending ? "Stop" : "Close"}</Button>
          </div>
        )}
      </div>
    </Dialog>
  );
}

interface QuestionProps {
  readonly steps: readonly ListedStep[];
  readonly onClose: () => void;
  readonly onConfirm: (dismissal: Dismissal) => void;
}

function Question({ steps, onClose, onConfirm }: QuestionProps) {
  const [labels, setLabels] = useState<readonly string[]>([]);
  const [finding, setFinding] = useState<Finding>();
  const counts = new Map<string, number>();
  for (const group of steps.map(groupOf)) counts.set(group, (counts.get(group) ?? 0) + 1);
  const labelOf = (group: string): string => `${numberText(counts.get(group) ?? 0)} × ${group}`;
  const chosen = steps.filter((step) => labels.includes(labelOf(groupOf(step))));
  const typed = useTypedCount(chosen.length);
  return (
    <>
      <p>
        Baton no longer reports dismissed steps. Nothing runs, and nothing is undone. Choose only
        steps for which the same answer is true.
      </p>
      <Choices
        label="Steps"
        names={[...counts.keys()].map(labelOf)}
        chosen={labels}
        onChange={setLabels}
      />
      <FactChoice subject="the chosen steps" chosen={finding} onChange={setFinding} />
      {typed.field}
      <Confirm
        action={`Dismiss ${numberText(chosen.length)} ${chosen.length === 1 ? "step" : "steps"}`}
        isDanger
        disabled={chosen.length === 0 || finding === undefined || !typed.isRight}
        onClick={() => onConfirm({ steps: chosen, answer: factOf(finding) })}
        onBack={onClose}
      />
    </>
  );
}

function groupOf({ workflow, step, reason }: ListedStep): string {
  return visibleText(`${step} of ${workflow || "an item"}: ${reason.replaceAll("_", " ")}`);
}
