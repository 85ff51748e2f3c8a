import { useQuery } from "@tanstack/react-query";
import { Pencil, Plus, Trash2 } from "lucide-react";
import { useState } from "react";

import { OFTEN, deleteLimit, type LimitWish, limits, stepLimits } from "../../api/queries.ts";
import type { Limit, StepLimitUse } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { countText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Table } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page, Section, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { durationText } from "../../parts/time-text.ts";
import { OverrideMark } from "../deployments/override-mark.tsx";
import { BlockedKey } from "./blocked-key.tsx";
import { CHOICES, type Edited, LimitDialog, ORDER_ENDS, WHEN_DEAD } from "./limit-dialog.tsx";
import styles from "./limits.module.css";
import { PauseButton } from "./pause-button.tsx";
import { TrippedBreakers } from "./tripped-breakers.tsx";

const SHOWN_KEYS = 3;
/** The server derives a shared order from its limits, under this task, and refuses to change it. */
const SHARED_ORDER_TASK = "*";
const NEW: LimitWish = { name: "", count: 10 };

/** How many jobs may run at the same time, and how many do. */
export function Limits() {
  const { data, error } = useQuery({ ...limits, ...OFTEN });
  const steps = useQuery({ ...stepLimits, ...OFTEN });
  const [edited, setEdited] = useState<Edited>();
  if (data === undefined) return <Unread title="Limits" error={error} />;
  return (
    <Page
      title="Limits"
      actions={
        <Button
          needs="queues:change"
          look="main"
          aria-keyshortcuts="n"
          onClick={() => setEdited({ limit: NEW, updatedAt: undefined })}
        >
          <Plus size={16} aria-hidden="true" />
          New limit
        </Button>
      }
    >
      <TrippedBreakers />
      {data.length === 0 ? (
        <Empty title={steps.data?.length ? "No limits of jobs yet" : "No limits yet"}>
          <p>
            A limit says how many jobs run at the same time, on all workers together: for an API
            that allows 10 connections, or for a customer who must not take all workers.
          </p>
        </Empty>
      ) : (
        <Table
          heads={[
            "Limit",
            "In use",
            { name: "At most", className: table.number },
            { name: "Change", isHidden: true },
          ]}
        >
          {data.map((limit) => (
            <LimitRow key={limit.name} limit={limit} onEdit={setEdited} />
          ))}
        </Table>
      )}
      {steps.error !== null && (
        <Fault error={steps.error} title="Cannot read the limits of steps" />
      )}
      <StepLimits uses={steps.data ?? []} />
      {edited !== undefined && <LimitDialog {...edited} onClose={() => setEdited(undefined)} />}
    </Page>
  );
}

/** They are set in code, and known while steps hold them or wait for them. */
function StepLimits({ uses }: { readonly uses: readonly StepLimitUse[] }) {
  if (uses.length === 0) return null;
  return (
    <Section title="Step limits">
      <Table heads={["Limit", "In use", { name: "At most", className: table.number }]}>
        {uses.map(({ name, key, count, rate, inUse, waitingCount }) => (
          <tr key={JSON.stringify([name, key])} className={table.row}>
            <td className={table.wide}>
              <strong>{visibleText(name)}</strong> {key !== null && `for ${visibleText(key)}`}
            </td>
            <td data-label="in use">
              <div className={styles.use}>
                {`${inUse} in use${waitingCount > 0 ? "," : ""}`}
                {waitingCount > 0 && (
                  <span className={styles.full}>{countText(waitingCount)} waiting</span>
                )}
              </div>
            </td>
            <td className={table.number} data-label="at most">
              {count !== null && <div className={styles.most}>{count} at a time</div>}
              <RateText rate={rate} />
            </td>
          </tr>
        ))}
      </Table>
    </Section>
  );
}

function RateText({ rate }: Pick<Limit, "rate">) {
  if (rate === null) return null;
  return (
    <div className={styles.most}>
      {rate.count} in {rate.isWindowed === true && "each "}
      {durationText(rate.perMs)}
    </div>
  );
}

interface LimitRowProps {
  readonly limit: Limit;
  readonly onEdit: (edited: Edited) => void;
}

function LimitRow({ limit, onEdit }: LimitRowProps) {
  const { updatedAt, keys, ...wish } = limit;
  const { name, count, rate, whenFull, ordered, whenDead, counts, sharedAs } = wish;
  const used = keys.filter(({ blockedBy }) => blockedBy === null);
  const [isDeleting, setDeleting] = useState(false);
  return (
    <tr className={table.row}>
      <td className={table.wide}>
        <strong>{visibleText(name)}</strong>
        <div className={`${table.small} ${table.text}`}>{visibleText(scopeText(wish))}</div>
        {ordered === true && (
          <div className={table.small}>ordered; a dead job {WHEN_DEAD[whenDead ?? "block"]}</div>
        )}
        {sharedAs && <div className={table.small}>shares the order {visibleText(sharedAs)}</div>}
        {counts === "batches" && <div className={table.small}>counts batches</div>}
        {wish.breaker !== null && <div className={table.small}>has a circuit breaker</div>}
        <OverrideMark kind="limit" name={name} />
      </td>
      <td data-label="in use">
        {keys.length === 0 && <span className={table.soft}>nothing</span>}
        {keys.map(
          ({ key, blockedBy: jobId, waitingCount }) =>
            jobId !== null && (
              <BlockedKey key={key} name={key} jobId={jobId} waitingCount={waitingCount} />
            ),
        )}
        {used.slice(0, SHOWN_KEYS).map(({ key, inUse, waitingCount }) => (
          <div key={key} className={styles.use}>
            {count !== null && (
              <meter
                max={count}
                optimum={0}
                high={count - 0.5}
                value={inUse}
                aria-label={`In use ${visibleText(key)}`}
              />
            )}
            {key !== "" && <span className={styles.key}>{visibleText(key)}:</span>}
            <span>
              {inUse}
              {waitingCount > 0 && ","}
            </span>
            {waitingCount > 0 && (
              <span className={styles.full}>{countText(waitingCount)} waiting</span>
            )}
            {key !== "" && (
              <PauseButton kind="key" name={`${name}=${key}`} isPaused={false} look="quiet" />
            )}
          </div>
        ))}
      </td>
      <td className={table.number} data-label="at most">
        {count !== null && <div className={styles.most}>{count} at a time</div>}
        <RateText rate={rate} />
        {whenFull && whenFull !== "wait" && <div className={table.soft}>{CHOICES[whenFull]}</div>}
      </td>
      <td className={table.buttons}>
        {wish.task !== SHARED_ORDER_TASK && (
          <>
            <Button
              needs="queues:change"
              look="quiet"
              onClick={() => onEdit({ limit: wish, updatedAt: updatedAt ?? undefined })}
              aria-label={`Edit ${visibleText(name)}`}
            >
              <Pencil size={14} aria-hidden="true" />
              Edit
            </Button>
            <Button
              needs="queues:change"
              look="quiet"
              onClick={() => setDeleting(true)}
              aria-label={`Delete ${visibleText(name)}`}
            >
              <Trash2 size={14} aria-hidden="true" />
            </Button>
          </>
        )}
        {isDeleting && (
          <FormDialog
            title={`Delete ${visibleText(name)}?`}
            action="Delete the limit"
            isDanger
            onClose={() => setDeleting(false)}
            onSubmit={(send) => deleteLimit(send, name)}
          >
            <p>
              {ordered === true
                ? ORDER_ENDS
                : "Jobs that wait for this limit start at once, as far as workers have free slots."}
            </p>
          </FormDialog>
        )}
      </td>
    </tr>
  );
}

/** "jobs of the task sync, for each ${input.shop}" */
function scopeText({ queue = null, task = null, key = null, permits = null }: LimitWish): string {
  if (task === SHARED_ORDER_TASK) return "jobs of the limits that share it";
  const parts = [
    task === null ? "all jobs" : `jobs of the task ${task}`,
    ...(queue === null ? [] : [`in the queue ${queue}`]),
    ...(key === null ? [] : [`for each ${key}`]),
    ...(permits === null ? [] : [`each takes ${permits}`]),
  ];
  return parts.join(", ");
}
