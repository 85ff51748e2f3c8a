/** Tables for the `baton` command. */
export { tableOptions, type TableOptions } from "./options.ts";
export { TableError } from "./table-error.ts";
export { openTableFile } from "./table-file.ts";
export { profileTable, readValues, type Table } from "./table.ts";
