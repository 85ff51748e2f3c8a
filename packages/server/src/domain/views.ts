export { type DoorRecordKey, type DoorRecord } from "./door-record.ts";
export { type JobFilter } from "./job-filter.ts";
export {
  type JobCounts,
  type ErrorGroupView,
  type ErrorGroups,
  type JobHistory,
  type JobFlow,
} from "./job-statistics.ts";
export {
  type AttemptView,
  type JobView,
  type JobEventView,
  type LogLevel,
  type LogLineView,
  LOG_LEVELS,
} from "./job-view.ts";
export { type JobRate, type JobLimit, type JobLimitView } from "./limit-view.ts";
export { type NamespaceView } from "./namespace-view.ts";
export { type Page } from "./page.ts";
export { type QueueView, type SummaryView } from "./queue-view.ts";
export { type SecretView } from "./secret-view.ts";
export { type ServerView, type RefusalView, type NewRefusal } from "./server-view.ts";
export { type TaskDefinition } from "./task-view.ts";
export { type WorkerState, type WorkerHealth, type WorkerView } from "./worker-view.ts";
