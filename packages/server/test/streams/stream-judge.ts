/** For the judge of effects: makes steps write, and checks that each result is recorded after exactly the chunks of its attempt. */
import type { StepContext, WorkflowContext } from "@baton/sdk";
import type { NewStepRecord } from "@baton/sdk/contract";

import { currentScope } from "../../../sdk/src/functions/program.ts";
import { ChunkSource } from "../../../sdk/src/streams/chunk-source.ts";
import type { Activation } from "../../../sdk/src/worker/checkpoints.ts";

interface Written {
  readonly chunks: string[];
  progress?: string;
}

export class StreamJudge {
  readonly faults: string[] = [];
  /** Both by run, generation and step, and of the latest attempt. */
  readonly #written = new Map<string, Written>();
  readonly #stored = new Map<string, Written>();
  #attemptCount = 0;

  /** Two of three attempts write, before and after their code. */
  writing<Input>(ctx: WorkflowContext<Input>, life: { isAlive: boolean }): WorkflowContext<Input> {
    const around = async <Result>(step: StepContext, run: () => Result | Promise<Result>) => {
      // The SDKs of old releases have another scope, and no streams.
      const name = currentScope.getStore()?.step?.name;
      if (name === undefined || !life.isAlive) return run();
      const number = (this.#attemptCount += 1);
      const own: Written = { chunks: [] };
      this.#written.set(`${ctx.run.id} ${ctx.run.generation} ${name}`, own);
      const write = (value: number) => {
        if (number % 3 === 0) return;
        own.chunks.push((own.progress = String(value)));
        void step.stream("out").write(value);
        step.progress(value);
      };
      write(number);
      const result = await run();
      write(-number);
      return result;
    };
    return {
      ...ctx,
      step: (name, run, options) =>
        ctx.step(name, (step) => around(step, () => run(step)), options),
    };
  }

  /** The server's side. @param arrives resolves with whether the fence holds */
  host(
    scope: string,
    arrives: () => Promise<boolean>,
  ): Pick<Activation, "openChunks" | "hasStreams"> {
    return {
      hasStreams: () => this.#stored.size > 0,
      openChunks: (name) => {
        const own: Written = { chunks: [] };
        return new ChunkSource(async ({ chunks, progress }) => {
          if (!(await arrives())) return;
          this.#stored.set(`${scope} ${name}`, own);
          own.chunks.push(...chunks.map(String));
          if (progress !== undefined) own.progress = String(progress);
        });
      },
    };
  }

  audit(scope: string, records: readonly NewStepRecord[]): void {
    for (const { record } of records) {
      const key = `${scope} ${record?.name}`;
      // A recovery can take a late result, and then runs no code.
      if (key.endsWith(".recover")) continue;
      if (record?.state !== "succeeded" || !this.#written.has(key)) continue;
      const written = JSON.stringify(this.#written.get(key));
      const stored = JSON.stringify(this.#stored.get(key) ?? { chunks: [] });
      if (written !== stored) this.faults.push(`${key} wrote ${written}, but has ${stored}`);
    }
  }
}
