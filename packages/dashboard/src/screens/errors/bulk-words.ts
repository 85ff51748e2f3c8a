/** How changes of many jobs are named. */
import type { BulkChange } from "../../gen/api.ts";

type Kind = BulkChange["kind"];

export const BULK_TITLES: Readonly<Record<Kind, string>> = {
  cancel: "Cancel jobs",
  redrive: "Redrive jobs",
  change: "Change jobs",
  delete: "Delete jobs",
  erase: "Erase a tag",
};
/** Behind a number of jobs. */
export const BULK_DONE: Readonly<Record<Kind, string>> = {
  cancel: "cancelled",
  redrive: "back in their queues",
  change: "changed",
  delete: "deleted",
  erase: "erased",
};
