import type { UseInfiniteQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { Button } from "./button.tsx";
import table from "./table.module.css";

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
  return (
    <div className={table.frame}>
      <table className={table.table}>
        <thead>
          <tr>
            {cells.map(([name]) => (
              <th key={name}>{name}</th>
            ))}
            {actions && (
              <th>
                <span className={table.hidden}>Actions</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={keyOf(row, index)} className={table.row}>
              {cells.map(([name, cell], place) => (
                <td key={name} className={`${table.text} ${place === 0 ? table.wide : table.soft}`}>
                  {cell(row)}
                </td>
              ))}
              {actions && <td className={table.buttons}>{actions(row)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The button that reads the next page of a list. */
export function ShowMore({ query }: { readonly query: UseInfiniteQueryResult }) {
  if (!query.hasNextPage) return null;
  return (
    <div className={table.more}>
      <Button onClick={() => void query.fetchNextPage()} disabled={query.isFetchingNextPage}>
        Show more
      </Button>
    </div>
  );
}
