import type { InfiniteData, UseInfiniteQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { Button } from "./button.tsx";
import table from "./table.module.css";

interface Head {
  readonly name: string;
  readonly className?: string | undefined;
  /** Only screen readers get the name, as for a column of buttons. */
  readonly isHidden?: boolean;
}

interface TableProps {
  readonly heads: readonly (string | Head)[];
  readonly className?: string | undefined;
  readonly children: ReactNode;
}

/** The frame and the column headings around rows. */
export function Table({ heads, className = "", children }: TableProps) {
  const columns = heads.map((head): Head => (typeof head === "string" ? { name: head } : head));
  return (
    <div className={table.frame}>
      <table className={`${table.table} ${className}`}>
        <thead>
          <tr>
            {columns.map((head) => (
              <th key={head.name} className={head.className}>
                {head.isHidden ? <span className={table.hidden}>{head.name}</span> : head.name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

interface ListTableProps<Row> {
  readonly rows: readonly Row[];
  /** By their headings. On a phone the first one has a line of its own. */
  readonly columns: Readonly<Record<string, (row: Row) => ReactNode>>;
  readonly actions?: (row: Row) => ReactNode;
  readonly keyOf: (row: Row, index: number) => string;
}

/** A short list, as a table. */
export function ListTable<Row>({ rows, columns, actions, keyOf }: ListTableProps<Row>) {
  const cells = Object.entries(columns);
  const heads = Object.keys(columns);
  return (
    <Table heads={actions ? [...heads, { name: "Actions", isHidden: true }] : heads}>
      {rows.map((row, index) => (
        <tr key={keyOf(row, index)} className={table.row}>
          {cells.map(([name, cell], place) => (
            <td
              key={name}
              className={`${table.text} ${place === 0 ? `${table.wide} ${table.words}` : table.soft}`}
            >
              {cell(row)}
            </td>
          ))}
          {actions && <td className={table.buttons}>{actions(row)}</td>}
        </tr>
      ))}
    </Table>
  );
}

interface PagesProps {
  readonly query: UseInfiniteQueryResult<InfiniteData<unknown>>;
}

/** The button that reads the next page of a list. */
export function ShowMore({ query }: PagesProps) {
  return (
    <>
      {query.hasNextPage && (
        <div className={table.more}>
          <Button onClick={() => void query.fetchNextPage()} disabled={query.isFetchingNextPage}>
            Show more
          </Button>
        </div>
      )}
      <NotRefreshed query={query} />
    </>
  );
}

/** A list of several pages is not polled, so that it does not move under its reader. This says so. */
export function NotRefreshed({ query }: PagesProps) {
  if ((query.data?.pages.length ?? 0) < 2) return null;
  return (
    <div className={table.more}>
      A list of several pages does not refresh itself.
      <Button look="quiet" onClick={() => void query.refetch()} disabled={query.isFetching}>
        Refresh
      </Button>
    </div>
  );
}
