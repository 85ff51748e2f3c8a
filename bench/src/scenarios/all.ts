import { AGENT, CHAT, ASK, LARGE_VALUES, STREAMS } from "../live/scenarios.ts";
import { BATCHES } from "../batches/scenario.ts";
import { EMBEDDED } from "../embedded/scenario.ts";
import { FEATURES_SCENARIO } from "../features/scenario.ts";
import { CANCEL_BY_EVENT, ORDERED_KEYS } from "../keys/scenarios.ts";
import type { Scenario } from "../scenario.ts";
import { ACCESS } from "./access.ts";
import { BURN_DOWN } from "./burn-down.ts";
import { DASHBOARD } from "./dashboard.ts";
import { DUTIES_SCENARIO, BY_URL, HOSTED, OPTIONS, SOAK } from "./default-variants.ts";
import { DEFAULTS } from "./defaults.ts";
import { END_TO_END } from "./end-to-end.ts";
import { FIRST_SCREEN } from "./first-screen.ts";
import { FUNCTIONS } from "./functions.ts";
import { GO } from "./go.ts";
import { INTERFACES } from "./call-times.ts";
import { HISTORY } from "./history.ts";
import { IDLE } from "./idle.ts";
import { IDLE_WORKERS } from "./idle-workers.ts";
import { KEYED_LIMITS } from "./keyed-limits.ts";
import { LARGE_WORKFLOWS } from "./large-workflows.ts";
import { LATENCY } from "./latency.ts";
import { LIMIT } from "./limit.ts";
import { MANY_LANES } from "./many-lanes.ts";
import { MEMORY_OF_SERVER } from "./memory.ts";
import { OPEN_TRANSACTION } from "./open-transaction.ts";
import { OUTBOX } from "./outbox.ts";
import { PAYLOAD } from "./payload.ts";
import { PROFILE } from "./profile.ts";
import { PYTHON } from "./python.ts";
import { READ_REPLICA } from "./read-replica.ts";
import { RETRY_STORM } from "./retry-storm.ts";
import { RISKS } from "./risks.ts";
import { SCHEDULES_SCENARIO } from "./schedules.ts";
import { SEARCH } from "./search.ts";
import { SIZING } from "./sizing.ts";
import { START } from "./start.ts";
import { BULK_SUBMIT, SINGLE_SUBMIT } from "./submit.ts";
import { THREE_SERVERS } from "./three-servers.ts";
import { WORKFLOW_BOUNDS } from "./workflow-bounds.ts";
import { WORKFLOW_SCALING } from "./workflow-scaling.ts";
import { WORKFLOW_SHAPES, WORKFLOWS } from "./workflows.ts";

/** In the order in which they run: default settings first, long ones last. */
export const SCENARIOS: readonly Scenario[] = [
  DEFAULTS,
  FEATURES_SCENARIO,
  OPTIONS,
  BY_URL,
  HOSTED,
  DUTIES_SCENARIO,
  WORKFLOWS,
  PYTHON,
  GO,
  INTERFACES,
  END_TO_END,
  BURN_DOWN,
  BATCHES,
  LIMIT,
  BULK_SUBMIT,
  SINGLE_SUBMIT,
  MANY_LANES,
  RETRY_STORM,
  KEYED_LIMITS,
  ORDERED_KEYS,
  CANCEL_BY_EVENT,
  THREE_SERVERS,
  ACCESS,
  START,
  EMBEDDED,
  FIRST_SCREEN,
  IDLE,
  LATENCY,
  OUTBOX,
  PAYLOAD,
  PROFILE,
  SIZING,
  IDLE_WORKERS,
  SCHEDULES_SCENARIO,
  WORKFLOW_SHAPES,
  LARGE_WORKFLOWS,
  WORKFLOW_SCALING,
  WORKFLOW_BOUNDS,
  FUNCTIONS,
  STREAMS,
  ASK,
  LARGE_VALUES,
  AGENT,
  CHAT,
  DASHBOARD,
  SEARCH,
  READ_REPLICA,
  RISKS,
  HISTORY,
  OPEN_TRANSACTION,
  MEMORY_OF_SERVER,
  SOAK,
];
