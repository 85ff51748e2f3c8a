/** Risks in one group for each harm, the worst first. */
import { CircleAlert, CirclePause, Info, OctagonAlert } from "lucide-react";

import type { Risk } from "../../gen/api.ts";
import { RiskEntry } from "./risk-entry.tsx";
import styles from "./risk-list.module.css";

/** In the order of the server's list. */
const GROUPS = [
  ["effects", OctagonAlert, "Possible wrong effects", "An effect may be missing or repeated."],
  ["stalled", CirclePause, "Stalled work", "Work should be moving, and is not."],
  ["failures", CircleAlert, "Failures", "Work has failed, or keeps failing."],
  ["housekeeping", Info, "Housekeeping", "Pauses, approvals and things to tidy up."],
] as const;

/** During an upgrade, a newer server may send an unknown harm. Such a risk must still be shown. */
function harmOf({ harm }: Risk): string {
  return GROUPS.find(([known]) => known === harm)?.[0] ?? "failures";
}

export function RiskGroups({
  risks,
  canDismiss,
}: {
  readonly risks: readonly Risk[];
  readonly canDismiss: boolean;
}) {
  const byHarm = Map.groupBy(risks, harmOf);
  return (
    <section className={styles.groups} aria-label="Needs your attention">
      {GROUPS.filter(([harm]) => byHarm.has(harm)).map(([harm, Icon, title, meaning]) => (
        <div key={harm} className={styles.group} data-harm={harm}>
          <div className={styles.heading}>
            <Icon size={18} aria-hidden="true" />
            <h2>{title}</h2>
            <span>{meaning}</span>
          </div>
          <ul className={styles.risks} aria-label={title}>
            {byHarm.get(harm)?.map((risk) => (
              <RiskEntry key={`${risk.kind} ${risk.namespace}`} {...{ risk, canDismiss }} />
            ))}
          </ul>
        </div>
      ))}
    </section>
  );
}
