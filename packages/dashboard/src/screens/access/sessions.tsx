import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { list } from "../../api/queries.ts";
import type { Session } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { DeleteButton } from "../../parts/form-dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";

/** Who is signed in, and the short-lived tokens of programs. */
export function Sessions() {
  const { data, error } = useQuery(list<Session>("sessions"));
  if (data === undefined) return <Unread title="Sessions" error={error} />;
  return (
    <Page title="Sessions">
      {data.length === 0 ? (
        <Empty title="No open sessions">
          <p>With access control, sign-ins and short-lived tokens are listed here.</p>
        </Empty>
      ) : (
        <ListTable
          rows={data}
          keyOf={({ id }) => id}
          columns={COLUMNS}
          actions={({ id, name }) => (
            <DeleteButton
              verb="End"
              name={`the session of ${name}`}
              needs="access:change"
              consequence="Within seconds, calls with this session are refused. To prevent a new sign-in, also revoke the API key, or disable the account at your identity provider."
              onDelete={(send) => send("DELETE", `sessions/${encodeURIComponent(id)}`)}
            />
          )}
        />
      )}
    </Page>
  );
}

const COLUMNS: Readonly<Record<string, (session: Session) => ReactNode>> = {
  Who: ({ name, issuer, subject }) => (
    <>
      <strong>{visibleText(name)}</strong>
      {subject !== null && (
        <div className={table.small}>{visibleText(`${subject} ${issuer ?? ""}`)}</div>
      )}
    </>
  ),
  Roles: ({ roles }) => visibleText(roles.join(", ")) || "none",
  Opened: ({ createdAt }) => <Time at={createdAt} />,
  "Ends at the latest": ({ expiresAt }) => <Time at={expiresAt} />,
};
