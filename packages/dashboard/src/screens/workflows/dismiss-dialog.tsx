import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import {
  CHANGED_MAX,
  dismissSteps,
  unresolvedSteps,
  type ListedStep,
} from "../../api/run-changes.ts";
import type { Send } from "../../api/use-change.ts";
import type { Dismissals } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Choices, TypedCount } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import type { RunFilter } from "../../run/run-address.ts";
import { FilterWords } from "../jobs/filter-words.tsx";
import { FactChoice, factOf, type Finding } from "../runs/answer-choices.tsx";
import { Outcome } from "./bulk-parts.tsx";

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
  const { steps = [], hasMore = false } = listed.data ?? {};
  const [labels, setLabels] = useState<readonly string[]>([]);
  const [finding, setFinding] = useState<Finding>();
  const counts = new Map<string, number>();
  for (const group of steps.map(groupOf)) counts.set(group, (counts.get(group) ?? 0) + 1);
  const labelOf = (group: string): string => `${numberText(counts.get(group) ?? 0)} × ${group}`;
  const chosen = steps.filter((step) => labels.includes(labelOf(groupOf(step))));
  const dismiss = async (send: Send) => {
    setDone([]);
    // The last first: a dismissal can rename the later steps of its run.
    for (let end = chosen.length; end > 0 && !send.isStopped(); end -= CHANGED_MAX) {
      const page = chosen.slice(Math.max(0, end - CHANGED_MAX), end);
      const { items } = await dismissSteps(send, page, factOf(finding));
      setDone((before) => [...items, ...before]);
    }
  };
  const action = `Dismiss ${numberText(chosen.length)} ${chosen.length === 1 ? "step" : "steps"}`;
  return (
    <FormDialog
      title="Dismiss unresolved steps?"
      action={steps.length > 0 ? action : undefined}
      isDanger
      obstacle={
        chosen.length === 0
          ? "Choose the steps."
          : finding === undefined && "Answer the question above."
      }
      onSubmit={dismiss}
      progress={(change) => <Outcome done={done} change={change} />}
      onClose={onClose}
    >
      <FilterWords filter={runs} />
      {listed.error !== null && <Fault error={listed.error} title="The steps could not be read" />}
      {listed.isPending && <p>Counting …</p>}
      {listed.isSuccess && steps.length === 0 && <p>No step matches.</p>}
      {hasMore && <p>These are the steps of the newest runs. Repeat this for the others.</p>}
      {steps.length > 0 && (
        <>
          <p>
            Baton no longer reports dismissed steps. Nothing runs, and nothing is undone. Choose
            only steps for which the same answer is true.
          </p>
          <Choices
            label="Steps"
            names={[...counts.keys()].map(labelOf)}
            chosen={labels}
            onChange={setLabels}
          />
          <FactChoice subject="the chosen steps" chosen={finding} onChange={setFinding} />
          <TypedCount count={chosen.length} />
        </>
      )}
    </FormDialog>
  );
}

function groupOf({ workflow, step, reason }: ListedStep): string {
  return visibleText(`${step} of ${workflow || "an item"}: ${reason.replaceAll("_", " ")}`);
}
