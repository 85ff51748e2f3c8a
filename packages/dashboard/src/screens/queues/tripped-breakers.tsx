/** The keys whose circuit breakers have tripped, on the page of limits. */
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import { breakers, OFTEN, resetBreaker } from "../../api/queries.ts";
import type { TrippedBreaker } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Table } from "../../parts/list-table.tsx";
import { Fault } from "../../parts/note.tsx";
import { Section } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./limits.module.css";

export function TrippedBreakers() {
  const { data = [], error } = useQuery({ ...breakers, ...OFTEN });
  // The dialog is outside the rows, because a row disappears as soon as a probe succeeds.
  const [chosen, setChosen] = useState<TrippedBreaker>();
  return (
    <>
      {error !== null && <Fault error={error} title="Cannot read the circuit breakers" />}
      {data.length > 0 && (
        <div className={styles.breakers}>
          <Section title="Tripped circuit breakers">
            <Table heads={["Limit", "Tripped", "Next probe", { name: "Change", isHidden: true }]}>
              {data.map((breaker) => (
                <BreakerRow
                  key={JSON.stringify([breaker.limit, breaker.key, breaker.runId === null])}
                  breaker={breaker}
                  onReset={() => setChosen(breaker)}
                />
              ))}
            </Table>
          </Section>
        </div>
      )}
      {chosen !== undefined && (
        <FormDialog
          title={`Reset the breaker of ${nameOf(chosen)}?`}
          action="Reset the breaker"
          onClose={() => setChosen(undefined)}
          onSubmit={(send) => resetBreaker(send, chosen)}
        >
          <p>
            The waiting work starts at once, without a probe. If it still fails, the breaker trips
            again.
          </p>
        </FormDialog>
      )}
    </>
  );
}

interface BreakerRowProps {
  readonly breaker: TrippedBreaker;
  readonly onReset: () => void;
}

function BreakerRow({ breaker, onReset }: BreakerRowProps) {
  const { trippedAt, nextProbeAt, lastError } = breaker;
  return (
    <tr className={table.row}>
      <td className={table.wide}>
        <strong>{nameOf(breaker)}</strong>
        {lastError && (
          <div className={`${table.small} ${table.text}`}>{visibleText(lastError)}</div>
        )}
      </td>
      <td data-label="tripped">
        <Time at={trippedAt} />
      </td>
      <td data-label="next probe">
        <Time at={nextProbeAt} />
      </td>
      <td className={table.buttons}>
        <Button
          needs="queues:change"
          look="quiet"
          onClick={onReset}
          aria-label={`Reset ${nameOf(breaker)}`}
        >
          Reset
        </Button>
      </td>
    </tr>
  );
}

function nameOf({ limit, key }: TrippedBreaker): string {
  return visibleText(key === "" ? limit : `${limit} for ${key}`);
}
