/** Tables for the `baton` command. */
export { tableOptions, type TableOptions } from "./table/options.ts";
export { TableError } from "./table/table-error.ts";
export { openTableFile } from "./table/table-file.ts";
export { profileTable, readValues, type Table } from "./table/table.ts";
