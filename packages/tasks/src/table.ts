/** Reads CSV and xlsx as `data_analysis` does, for the `baton` command. See docs/files.md. */
import { tableOptions, type TableOptions } from "./table/options.ts";
import { TableError, type TableWarning } from "./table/table-error.ts";
import { openTableFile, type TableRequest } from "./table/table-file.ts";
import { profileTable, readValues, type Row } from "./table/table.ts";

export { TableError, type TableOptions };

export interface ReadTableRequest extends Omit<TableRequest, "options"> {
  /** {@link TableOptions}, which are checked. */
  readonly options: unknown;
  /** Given all names, the columns that stay text. */
  readonly textColumns: (names: readonly string[]) => readonly string[];
}

export interface ReadTable {
  /** With the types of DuckDB. */
  readonly columns: readonly { readonly name: string; readonly type: string }[];
  readonly rowCount: number;
  readonly warnings: readonly TableWarning[];
  /** Reads the file again, in batches. @throws TableError */
  readonly rows: () => AsyncIterable<readonly Row[]>;
}

/** Reads the whole table once, to check it and to find its types. @throws TableError */
export async function readTable(request: ReadTableRequest): Promise<ReadTable> {
  const checked = tableOptions.safeParse(request.options);
  if (!checked.success) {
    const [issue] = checked.error.issues;
    const option = tableOptions.keyof().safeParse(issue?.path[0]).data;
    throw new TableError(
      `${option === undefined ? "options" : request.nameOf(option)}: ${issue?.message}.`,
    );
  }
  const { textColumns, ...source } = request;
  const file = await openTableFile({ ...source, options: checked.data });
  const table = await profileTable({ ...file, textColumns: textColumns(file.layout.names) });
  const { columns, rowCount, warnings } = table;
  return { columns, rowCount, warnings, rows: () => readValues(table) };
}
