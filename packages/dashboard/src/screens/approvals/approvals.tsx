import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { approvals } from "../../api/run-triage.ts";
import { visibleText } from "../../json/format-json.ts";
import { countText } from "../../parts/count-text.ts";
import { ShowMore } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { nameOf } from "../workflows/run-list.tsx";
import { RequestCard } from "./request.tsx";
import styles from "./request.module.css";

const PAGE_ROWS = 50;

/** The inbox: all approvals that wait. */
export function Approvals() {
  const query = useInfiniteQuery(approvals(PAGE_ROWS));
  if (query.data === undefined) return <Unread title="Approvals" error={query.error} />;
  const { pages } = query.data;
  const waiting = pages.flatMap(({ items }) => items);
  return (
    <Page
      title="Approvals"
      beside={waiting.length > 0 && <span>{countText(pages[0]?.count ?? 0)} waiting</span>}
    >
      {waiting.length === 0 && (
        <Empty title="Nothing waits for a decision">
          <p>
            A step with <code>approval</code> waits here, with its <code>title</code> and{" "}
            <code>details</code>.
          </p>
        </Empty>
      )}
      <ul className={styles.cards} aria-label="Waits for a decision">
        {waiting.map((request) => {
          const { runId, step, execution, correlationId } = request;
          return (
            // A new request closes the dialog of the one before.
            <RequestCard key={`${runId} ${step} ${execution}`} request={request}>
              <Link to="/runs/$id" params={{ id: runId }} search={{ step }}>
                {nameOf(request)} {visibleText(correlationId ?? runId.slice(-8))}
              </Link>
              {" · "}
            </RequestCard>
          );
        })}
      </ul>
      <ShowMore query={query} />
    </Page>
  );
}
