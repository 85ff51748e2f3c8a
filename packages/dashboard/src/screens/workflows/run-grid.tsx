import { useQueries } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { stepStates } from "../../api/runs.ts";
import type { RunEntry, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import fill from "../../parts/fill.module.css";
import { StateIcon } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { durationText } from "../../parts/time-text.ts";
import { stepTree } from "../../run/step-tree.ts";
import styles from "./run-grid.module.css";

interface RunGridProps {
  /** Newest first. */
  readonly runs: readonly RunEntry[];
  readonly steps: readonly RunStep[];
}

/** The latest runs beside each other: a row of red is a bad step, a column of red a bad run. */
export function RunGrid({ runs, steps }: RunGridProps) {
  const { depths } = stepTree(steps);
  const columns = runs.toReversed();
  const states = useQueries({
    queries: columns.map(stepStates),
    combine: (results) => results.map(({ data }) => new Map(data)),
  });
  const took = columns.map(({ startedAt, finishedAt }) =>
    finishedAt === null ? 0 : Date.parse(finishedAt) - Date.parse(startedAt),
  );
  const longestMs = Math.max(1, ...took);
  return (
    <div className={styles.frame} tabIndex={0} role="region" aria-label="Steps of the latest runs">
      <table className={styles.grid}>
        <thead>
          <tr>
            <th scope="col">
              <span className={table.faint}>Longest: {durationText(longestMs)}</span>
            </th>
            {columns.map((run, index) => (
              <th key={run.id} scope="col">
                <Link
                  to="/runs/$id"
                  params={{ id: run.id }}
                  className={styles.run}
                  aria-label={`Run of ${run.startedAt}, ${run.state}`}
                  title={`${run.state}, ${durationText(took[index] ?? 0)}`}
                >
                  <span
                    className={`${styles.bar} ${LOOKS[run.state] ?? fill.quiet}`}
                    style={{ height: `${(100 * (took[index] ?? 0)) / longestMs}%` }}
                  />
                </Link>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {steps.map(({ name }) => (
            <tr key={name}>
              <th scope="row" style={{ paddingLeft: `${1 + (depths.get(name) ?? 0) * 0.875}rem` }}>
                {visibleText(name)}
              </th>
              {columns.map((run, index) => {
                const state = states[index]?.get(name);
                return (
                  <td key={run.id}>
                    {state !== undefined && (
                      <Link to="/runs/$id" params={{ id: run.id }} search={{ step: name }}>
                        <StateIcon state={state} />
                      </Link>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const LOOKS: Readonly<Record<string, string | undefined>> = {
  running: fill.running,
  succeeded: fill.good,
  failed: fill.bad,
};
