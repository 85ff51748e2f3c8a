import { STATUS_TASK } from "./check-spec.ts";
import { EVENT_TASK } from "./new-job.ts";

/** The tasks of `@baton/tasks`, and those that servers run for Conductor. */
export const BUILT_IN_TASKS: ReadonlySet<string> = new Set([
  "container",
  "data_analysis",
  "echo",
  "http",
  "image_processing",
  "jq",
  "script",
  "shell",
  "test_sleep",
  "web_scraping",
  EVENT_TASK,
  STATUS_TASK,
]);
