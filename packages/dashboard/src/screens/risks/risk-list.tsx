/** The server's list of what needs a person. */
import type { UseQueryResult } from "@tanstack/react-query";
import { CircleCheck } from "lucide-react";
import { lazy, Suspense } from "react";

import type { Risk } from "../../gen/api.ts";
import { Note } from "../../parts/note.tsx";
import styles from "./risk-list.module.css";

// Most visits have no entry, and the scripts of the first screen have a budget.
const Entry = lazy(async () => ({ default: (await import("./risk-entry.tsx")).RiskEntry }));

export function RiskList({
  query: { data, error },
}: {
  readonly query: UseQueryResult<readonly Risk[]>;
}) {
  if (error === null && data === undefined) return <p className={styles.well}>Checking…</p>;
  if (error === null && data?.length === 0) {
    return (
      <p className={styles.well}>
        <CircleCheck size={20} aria-hidden="true" />
        Nothing needs your attention.
      </p>
    );
  }
  return (
    <>
      {error !== null && (
        <Note look="warning" title="Cannot check for stuck work">
          {error.message}
        </Note>
      )}
      <Risks risks={data ?? []} />
    </>
  );
}

export function Risks({ risks }: { readonly risks: readonly Risk[] }) {
  if (risks.length === 0) return null;
  return (
    <ul className={styles.risks} aria-label="Needs your attention">
      {risks.map((risk) => (
        <Suspense key={`${risk.kind} ${risk.namespace}`} fallback={<li>{risk.cause}</li>}>
          <Entry risk={risk} />
        </Suspense>
      ))}
    </ul>
  );
}
