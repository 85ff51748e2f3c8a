/** Everything that a worker has yet to send, and the order in which it goes. */
import type { WorkerMessage } from "../gen/baton/v1/worker.ts";
import type { AppendOutbox } from "../streams/append-outbox.ts";
import { CheckpointOutbox } from "./checkpoints.ts";
import { LogBuffer } from "./log-buffer.ts";
import { OutcomeOutbox } from "./outcome-outbox.ts";
import { ProgressBuffer } from "./progress-buffer.ts";

export class Outgoing {
  readonly outcomes: OutcomeOutbox = new OutcomeOutbox();
  readonly checkpoints: CheckpointOutbox = new CheckpointOutbox();
  readonly logs: LogBuffer = new LogBuffer();
  readonly progress: ProgressBuffer = new ProgressBuffer();
  readonly appends: AppendOutbox;

  constructor(appends: AppendOutbox) {
    this.appends = appends;
  }

  /** Call it for each new connection, so that all unacknowledged messages are sent again. */
  restart(): void {
    this.outcomes.restart();
    this.checkpoints.restart();
    this.appends.restart();
  }

  /**
   * Returns the next message to send. Logs, checkpoints and progress go before outcomes, so that they arrive while their attempts still
   * run.
   */
  take(now: number): NonNullable<WorkerMessage["message"]> | undefined {
    const first = this.outcomes.isResending ? this.outcomes.take() : undefined;
    if (first !== undefined) return { $case: "outcomes", value: first };
    const logs = this.logs.take();
    if (logs !== undefined) return { $case: "logs", value: logs };
    const checkpoints = this.checkpoints.take();
    if (checkpoints !== undefined) return { $case: "checkpoints", value: checkpoints };
    if (this.outcomes.hasWaiting || this.progress.dueAt <= now) {
      const progress = this.progress.take(now);
      if (progress !== undefined) return { $case: "progress", value: progress };
    }
    const outcomes = this.outcomes.take();
    if (outcomes !== undefined) return { $case: "outcomes", value: outcomes };
    // Chunks of streams go last. A result waits for its own chunks anyway, and must not wait for those of other attempts.
    const appends = this.appends.take();
    return appends && { $case: "streamAppends", value: appends };
  }
}
