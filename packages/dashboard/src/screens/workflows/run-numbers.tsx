import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { runCounts } from "../../api/run-triage.ts";
import type { RunCounts } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { Section } from "../../parts/page.tsx";
import styles from "../overview.module.css";

const FAILED = { state: "failed", finishedAfter: "24h", hideRepaired: "true" };

/** The figures of runs, each a link to its list; nothing while all are known to be 0. */
export function RunNumbers({ unfinished }: { readonly unfinished: RunCounts }) {
  const { data: ended, isPending } = useQuery(runCounts(FAILED));
  const failed = ended?.counts.failed;
  const { active, waiting, paused, stopping } = unfinished.activities;
  if (unfinished.counts.running === 0 && (isPending || failed === 0)) return null;
  const figures = [
    [
      "Running",
      active,
      { activity: "active" },
      stopping > 0 ? `and ${numberText(stopping)} stopping` : "have work now",
    ],
    ["Waiting", waiting, { activity: "waiting" }, "for a time or a signal"],
    ["Paused", paused, { activity: "paused" }, "start no steps"],
    ["Failed", failed, FAILED, ended?.isPartial === true ? "or more in 24 hours" : "in 24 hours"],
  ] as const;
  return (
    <Section
      title={unfinished.isPartial ? "The newest runs" : "Runs"}
      beside={<Link to="/runs">All runs</Link>}
    >
      <dl className={styles.numbers}>
        {figures.map(([name, count, search, words]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              {count === undefined ? (
                "–"
              ) : (
                <Link to="/runs" search={search} aria-label={`${count} ${name.toLowerCase()} runs`}>
                  {numberText(count)}
                </Link>
              )}
            </dd>
            <dd className={styles.beside}>{words}</dd>
          </div>
        ))}
      </dl>
    </Section>
  );
}
