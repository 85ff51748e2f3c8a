import { useMemo, useState } from "react";

import type { RunStep } from "../../gen/api.ts";
import { stepTree } from "../../run/step-tree.ts";
import { StepGraph } from "../runs/step-graph.tsx";

/** A graph whose selection leads nowhere. */
export function Graph({
  steps,
  isPlan,
}: {
  readonly steps: readonly RunStep[];
  readonly isPlan: boolean;
}) {
  const tree = useMemo(() => stepTree(steps), [steps]);
  const [selected, setSelected] = useState<string>();
  return (
    <StepGraph
      tree={tree}
      steps={steps}
      selected={selected}
      onSelect={({ name }) => setSelected(name === selected ? undefined : name)}
      isPlan={isPlan}
    />
  );
}
