import { Link } from "@tanstack/react-router";

import { PAGE_STEPS } from "../../api/runs.ts";
import type { Run } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { inGeneration } from "../../run/run-address.ts";

/** Says which steps of a long run the page has. @param offset absent: the latest */
export function StepPages({
  run,
  offset,
}: {
  readonly run: Run;
  readonly offset: number | undefined;
}) {
  const { id, steps, stepCount } = run;
  if (!(steps.length < stepCount)) return null;
  const first = offset ?? stepCount - steps.length;
  const end = first + steps.length;
  const link = (skip: number, words: string) => (
    <Link
      to="/runs/$id"
      params={{ id }}
      search={{
        ...inGeneration(run),
        ...(skip + PAGE_STEPS < stepCount && { skip: String(Math.max(0, skip)) }),
      }}
    >
      {words}
    </Link>
  );
  return (
    <Note
      look="plain"
      title={`Steps ${numberText(first + 1)} to ${numberText(end)} of ${numberText(stepCount)}`}
    >
      <p>
        The views and the search cover only these.{" "}
        {first > 0 && link(first - PAGE_STEPS, "Earlier steps")}
        {first > 0 && end < stepCount && " · "}
        {end < stepCount && link(end, "Later steps")}
      </p>
    </Note>
  );
}
