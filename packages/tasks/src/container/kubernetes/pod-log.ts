/**
 * Follows the log of a pod. Proxies and the kubelet end long streams, so it resumes by the timestamps of the lines: only
 * a line that was cut is repeated. The runtime stamps stdout and stderr separately, so the timestamps are not in order.
 */
import type { IncomingMessage } from "node:http";

import type { ContainerOutput } from "../container-output.ts";
import { messageOf } from "../failures.ts";
import type { Cluster } from "./cluster.ts";
import { CONTAINER_NAME } from "./manifests.ts";

const NEWLINE = Buffer.from("\n");
/** RFC 3339 with nine decimals and a space; the fixed width lets them be compared as text. */
const STAMP = /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}(?:Z|[+-][\d:]{5}) /;
const STAMP_BYTES_MAX = 36;
/** How much older than the line before it a line can be, and still be found when a stream resumes. */
const DISORDER_MS_MAX = 2_000;

interface LogSource extends Pick<Cluster, "openLog"> {
  readonly ask: (what: string, send: () => Promise<void>) => Promise<void>;
}

export class PodLog {
  readonly #cluster: LogSource;
  readonly #output: ContainerOutput;
  readonly #firstEnd = Promise.withResolvers<void>();
  readonly ended = this.#firstEnd.promise;
  #following: Promise<void> | undefined;
  #response: IncomingMessage | undefined;
  #isClosed = false;
  #hasWarned = false;
  /** The timestamp of the last whole line, and how many lines had it. */
  #last = { stamp: "", count: 0 };
  #newestStamp = "";

  constructor(cluster: LogSource, output: ContainerOutput) {
    this.#cluster = cluster;
    this.#output = output;
  }

  /** Opens the stream, unless it is open. */
  follow(pod: string): void {
    this.#following ??= this.#read(pod)
      .catch((error: unknown) => {
        if (this.#hasWarned || this.#isClosed) return;
        this.#hasWarned = true;
        this.#output.warn(`The log stream broke and is opened again: ${messageOf(error)}`);
      })
      .finally(() => {
        this.#following = undefined;
        this.#firstEnd.resolve();
      });
  }

  /** Reads the rest with a new stream: one that has ended may have been cut, and an open one may be dead. */
  async drain(pod: string): Promise<void> {
    this.#hasWarned = true;
    await this.#cluster.ask("read the log", async () => {
      this.#response?.destroy();
      await this.#following;
      await this.#read(pod);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#response?.destroy();
  }

  async #read(pod: string): Promise<void> {
    const query = new URLSearchParams({ container: CONTAINER_NAME, follow: "true" });
    query.set("timestamps", "true");
    if (this.#last.stamp !== "") {
      const sinceMs = Date.parse(this.#last.stamp.trim()) - DISORDER_MS_MAX;
      query.set("sinceTime", new Date(sinceMs).toISOString());
    }
    this.#response = await this.#cluster.openLog(pod, query);
    if (this.#isClosed) this.#response.destroy();
    else await this.#copy(this.#response);
  }

  async #copy(chunks: AsyncIterable<Buffer>): Promise<void> {
    // A resumed stream starts early, so its lines are skipped until the last one that was logged has come again.
    const repeated = { ...this.#last };
    let line: { readonly stamp: string; readonly isNew: boolean } | undefined;
    let rest: Buffer = Buffer.alloc(0);
    try {
      for await (const chunk of chunks) {
        rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
        while (rest.length > 0) {
          const end = rest.indexOf(NEWLINE) + 1;
          let start = 0;
          if (line === undefined) {
            const stamp = STAMP.exec(rest.toString("latin1", 0, STAMP_BYTES_MAX))?.[0] ?? "";
            if (stamp === "" && end === 0 && rest.length < STAMP_BYTES_MAX) break;
            // If the log was rotated, that last line never comes. A line that is newer than all logged ones also ends the skipping.
            if (stamp > this.#newestStamp) repeated.count = 0;
            line = { stamp, isNew: repeated.count === 0 || stamp === "" };
            if (!line.isNew && stamp === repeated.stamp) repeated.count -= 1;
            start = stamp.length;
          }
          if (line.isNew) this.#output.write("output", rest.subarray(start, end || undefined));
          rest = rest.subarray(end || rest.length);
          if (end === 0) break;
          if (line.isNew && line.stamp !== "") this.#count(line.stamp);
          line = undefined;
        }
      }
    } finally {
      if (line?.isNew === true) this.#output.write("output", NEWLINE);
    }
  }

  #count(stamp: string): void {
    if (stamp > this.#newestStamp) this.#newestStamp = stamp;
    this.#last = { stamp, count: stamp === this.#last.stamp ? this.#last.count + 1 : 1 };
  }
}
