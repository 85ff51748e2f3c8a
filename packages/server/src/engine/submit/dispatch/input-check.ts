/**
 * Checks inputs against the JSON Schemas of their tasks and workflows. Schemas and inputs come from users, and some checks take
 * exponentially long: patterns that backtrack, references that multiply, comparisons of all items with each other. One such check on the
 * main thread would stall every call and lease renewal of the server. So:
 *
 * - Checks that are certainly short run at once.
 * - Other checks, and compiling, get one time slice on the main thread. Each namespace has a credit of such time. If that is used up, it
 *   gets a minimal slice.
 * - What is left goes to a thread, with a time limit for each input and one for the call. An input that exceeds a limit is refused.
 *
 * Submits and starts of runs use it to refuse inputs (`checkJobs`, `checkRuns`). Deployments use it on jobs and runs that exist already: to
 * route a job to a version whose schema accepts it, and to find the inputs that a new schema would refuse (`fitsNow`, `accepts`,
 * `accepted`, `refused`).
 */
import { hasOpaque } from "@baton/sdk/internal";

import { AppError, invalidWorkflow } from "../../../base/errors.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import type { RunInput } from "../../jobs/domain/job-target.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import { checkInThread } from "./input-check-threads.ts";
import type { SchemaInput, Verdict } from "./input-schema.ts";
import { INPUT_CHECK_MS_MAX, INPUT_CHECKS_MS_MAX, InputSchemas } from "./input-schemas.ts";

/** If the checks of one call take at most this many steps, they run without a time limit. That is some milliseconds at worst. */
const UNTIMED_COST_MAX = 2_000_000;
const SLICE = { compileMs: 100, checkMs: 20 };
/**
 * The slice of a namespace without credit. It is enough for ordinary inputs, so they need not wait for the thread behind the namespace's
 * slow ones.
 */
const MINIMAL_SLICE = { compileMs: 0, checkMs: 3 };
/** A namespace earns this fraction of the main thread's time as credit, and saves up to `CREDIT_MS_MAX`. One slice may overdraw it. */
const CREDIT_FRACTION = 0.2;
const CREDIT_MS_MAX = 60;
/** A longer schema would not compile in one slice. */
const SLICE_SCHEMA_CHARACTERS_MAX = 8 * 1024;
const REPORTED_MAX = 1_000;

export interface InputCheckOptions {
  readonly payloadBytesMax: number;
  /** Called once for each schema that cannot be used. */
  readonly onError: (error: unknown) => void;
}

type TaskOf = (name: string) => TaskDefinition | undefined;

/** The running versions of a task. */
export type RunningSchemas = (task: string) => Promise<
  readonly {
    /** Undefined: that version takes any input. */
    readonly schema: string | undefined;
    /** While this schema is in force, an input also fits if another running version accepts it. */
    readonly allowsOthers: boolean;
  }[]
>;

export class InputCheck {
  readonly #options: InputCheckOptions;
  readonly #schemas = new InputSchemas();
  /** By namespace: when its credit is full again. */
  readonly #fullAtMs = new Map<number, number>();
  readonly #reported = new Set<string>();

  constructor(options: InputCheckOptions) {
    this.#options = options;
  }

  /**
   * Whether the main thread alone can show that all inputs fit. False does not mean that one is unfit: the caller then uses
   * {@link checkJobs}.
   */
  jobsFitNow(namespaceId: number, specs: readonly JobSpec[], taskOf: TaskOf): boolean {
    const inputs = jobInputs(specs, taskOf);
    const verdicts = this.#checkHere(namespaceId, inputs);
    return inputs.every(({ spec }, index) => {
      const verdict = verdicts[index];
      return verdict !== undefined && !this.#refusal(namespaceId, spec.task, verdict);
    });
  }

  /** The same for one input. */
  fitsNow(namespaceId: number, given: SchemaInput): boolean {
    return this.#checkHere(namespaceId, [given])[0]?.kind === "fits";
  }

  /** Returns the inputs that are known not to fit their schemas. An input whose check takes too long is not returned. */
  async refused<Given extends SchemaInput>(
    namespaceId: number,
    inputs: readonly Given[],
  ): Promise<readonly Given[]> {
    const verdicts = await this.#check(namespaceId, inputs);
    return verdicts.flatMap(([given, { kind }]) => (kind === "unfit" ? [given] : []));
  }

  /** For a caller that words its own refusal. @throws AppError resource_exhausted */
  async verdict(namespaceId: number, given: SchemaInput): Promise<Verdict> {
    return (await this.#check(namespaceId, [given]))[0]?.[1] ?? { kind: "call_slow" };
  }

  /** Whether an input certainly fits. @param schema undefined: any input does */
  async accepts(namespaceId: number, schema: string | undefined, input: string): Promise<boolean> {
    return (await this.accepted(namespaceId, schema, [{ input }])).length > 0;
  }

  /** Returns the inputs that are known to fit a schema. @param schema if undefined, every input fits */
  async accepted<Given extends { readonly input: string }>(
    namespaceId: number,
    schema: string | undefined,
    inputs: readonly Given[],
  ): Promise<readonly Given[]> {
    if (schema === undefined) return inputs;
    const verdicts = await this.#check(
      namespaceId,
      inputs.map((given) => ({ schema, input: given.input, given })),
    );
    return verdicts.flatMap(([{ given }, { kind }]) => (kind === "fits" ? [given] : []));
  }

  /** The jobs of a call that are refused, and why. A schema that cannot be used refuses none: the worker checks them. */
  async checkJobs(
    namespaceId: number,
    specs: readonly JobSpec[],
    taskOf: TaskOf,
    running?: RunningSchemas,
  ): Promise<ReadonlyMap<JobSpec, AppError>> {
    const problems = new Map<JobSpec, AppError>();
    const inputs = jobInputs(specs, taskOf);
    for (const [{ spec }, verdict] of await this.#checkVersions(namespaceId, inputs, running)) {
      const error = this.#refusal(namespaceId, spec.task, verdict);
      if (error !== undefined) problems.set(spec, error);
    }
    return problems;
  }

  /**
   * Checks the inputs of runs.
   *
   * @returns for each run, its input with the schema's defaults filled in, or why it is refused
   * @throws AppError resource_exhausted
   */
  async checkRuns(
    namespaceId: number,
    runs: readonly RunInput[],
    running?: RunningSchemas,
  ): Promise<readonly (string | AppError)[]> {
    const results: (string | AppError)[] = runs.map(({ input }) => input);
    const texts = new Map<unknown, string>();
    const filledBytesMax = this.#options.payloadBytesMax;
    const inputs = runs.flatMap((run, index) => {
      if (run.schema === undefined || hasOpaque(run.input)) return [];
      const schema = texts.get(run.schema) ?? JSON.stringify(run.schema);
      texts.set(run.schema, schema);
      return [{ ...run, task: FUNCTION_TASK_PREFIX + run.workflow, index, schema, filledBytesMax }];
    });
    for (const [run, verdict] of await this.#checkVersions(namespaceId, inputs, running)) {
      const filled = verdict.kind === "fits" ? verdict.filled : undefined;
      // `isNew` means that the definition came with the run, so its caller can fix an unusable schema. For a stored definition, such a
      // schema is only reported, and the input is accepted unchecked.
      results[run.index] =
        verdict.kind === "unusable" && run.isNew === true
          ? unusableSchema(verdict.reason)
          : (this.#refusal(namespaceId, run.workflow, verdict) ?? filled ?? run.input);
    }
    return results;
  }

  /** @throws AppError invalid_workflow, resource_exhausted */
  async requireUsable(namespaceId: number, schema: unknown): Promise<void> {
    if (schema === undefined) return;
    const probe = { schema: JSON.stringify(schema), input: "null" };
    for (const [, verdict] of await this.#check(namespaceId, [probe])) {
      if (verdict.kind === "unusable") throw unusableSchema(verdict.reason);
      if (verdict.kind === "call_slow") throw unusableSchema("compiling it takes too long");
    }
  }

  /** During a rollout, an input fits if any running version accepts it: the callers of an old version are still running too. */
  async #checkVersions<Given extends SchemaInput & { readonly task: string }>(
    namespaceId: number,
    inputs: readonly Given[],
    running: RunningSchemas | undefined,
  ): Promise<Iterable<readonly [Given, Verdict]>> {
    const checked = await this.#check(namespaceId, inputs);
    const unfit = checked.flatMap(([given, { kind }]) => (kind === "unfit" ? [given] : []));
    if (running === undefined || unfit.length === 0) return checked;
    const verdicts = new Map(checked);
    for (const [task, own] of Map.groupBy(unfit, (given) => given.task)) {
      const versions = await running(task);
      // Another version may accept an input only if the schema that refused it comes from running code that allows this. A schema that no
      // running code declares was set by an operator, or belongs to a version that the caller has chosen, so its refusal stands.
      let left = own.filter((given) =>
        versions.some((one) => one.allowsOthers && one.schema === given.schema),
      );
      for (const schema of new Set(versions.map((one) => one.schema))) {
        for (const [given, verdict] of await this.#fitting(namespaceId, left, schema))
          verdicts.set(given, verdict);
        left = left.filter((given) => verdicts.get(given)?.kind === "unfit");
      }
    }
    return verdicts;
  }

  /** Returns the inputs that a schema other than their own accepts. @param schema if undefined, every input fits */
  async #fitting<Given extends SchemaInput>(
    namespaceId: number,
    inputs: readonly Given[],
    schema: string | undefined,
  ): Promise<readonly (readonly [Given, Verdict])[]> {
    if (schema === undefined) return inputs.map((given) => [given, { kind: "fits" }]);
    const others = inputs.flatMap((given) =>
      given.schema === schema ? [] : { ...given, schema, given },
    );
    const verdicts = await this.#check(namespaceId, others);
    return verdicts.flatMap(([{ given }, verdict]) =>
      verdict.kind === "fits" ? [[given, verdict] as const] : [],
    );
  }

  async #check<Given extends SchemaInput>(
    namespaceId: number,
    inputs: readonly Given[],
  ): Promise<readonly (readonly [Given, Verdict])[]> {
    const verdicts = this.#checkHere(namespaceId, inputs);
    const left = inputs
      .slice(verdicts.length)
      .map(({ schema, input, filledBytesMax }) => ({ schema, input, filledBytesMax }));
    if (left.length > 0) verdicts.push(...(await checkInThread(namespaceId, left)));
    return inputs.map((given, index) => [given, verdicts[index] ?? { kind: "call_slow" }]);
  }

  /** The verdicts of as many of the first inputs as the main thread has time for. */
  #checkHere(namespaceId: number, inputs: readonly SchemaInput[]): Verdict[] {
    const schemas = this.#schemas;
    let cost = 0;
    for (const { schema, input } of inputs) {
      // A schema that is not compiled yet has an unknown cost, and so needs a time limit.
      cost += (schemas.known(schema)?.cost ?? Infinity) * input.length;
    }
    if (cost <= UNTIMED_COST_MAX) {
      return inputs.flatMap((given) => schemas.known(given.schema)?.check(given) ?? []);
    }
    const startMs = performance.now();
    const fullAtMs = Math.max(this.#fullAtMs.get(namespaceId) ?? 0, startMs);
    // The credit is stored as the time at which it is full again, so this product is how much of it is spent. Without the credit, a stream
    // of slow inputs from one namespace would get a full slice for each call, and occupy the main thread.
    const hasCredit = (fullAtMs - startMs) * CREDIT_FRACTION < CREDIT_MS_MAX;
    const { compileMs, checkMs } = hasCredit ? SLICE : MINIMAL_SLICE;
    const texts = inputs.map(({ schema }) => schema);
    schemas.compileWithin(
      compileMs,
      texts.filter((text) => text.length <= SLICE_SCHEMA_CHARACTERS_MAX),
    );
    const verdicts = schemas.checkWithin(checkMs, inputs);
    // A minimal slice is free. Otherwise steady traffic could keep a namespace in debt forever.
    const usedMs = hasCredit ? performance.now() - startMs : 0;
    this.#fullAtMs.set(namespaceId, fullAtMs + usedMs / CREDIT_FRACTION);
    return verdicts;
  }

  /** The error for a verdict, or undefined if the input is accepted. @param task the name of a task or a workflow */
  #refusal(namespaceId: number, task: string, verdict: Verdict): AppError | undefined {
    const details = { field: "input", task };
    switch (verdict.kind) {
      case "fits":
        return undefined;
      case "unfit":
        return new AppError("invalid_input", verdict.message, { field: verdict.field, task });
      case "too_large": {
        const bytesMax = this.#options.payloadBytesMax;
        const message = `input must be at most ${bytesMax} bytes with the defaults of its schema, got more`;
        return new AppError("payload_too_large", message, { ...details, bytesMax });
      }
      case "slow": {
        const message = `Checking the input against the schema of ${task} took more than ${INPUT_CHECK_MS_MAX} ms. Simplify the schema's patterns, or send a smaller input.`;
        return new AppError("input_check_timed_out", message, details);
      }
      case "call_slow": {
        const message = `Checking the inputs of this call took more than ${INPUT_CHECKS_MS_MAX} ms. Simplify the schemas, or send fewer inputs.`;
        return new AppError("input_check_timed_out", message, details);
      }
      case "unusable":
        this.#reportUnusable(namespaceId, task, verdict.reason);
        return undefined;
    }
  }

  #reportUnusable(namespaceId: number, task: string, reason: string): void {
    const key = `${namespaceId} ${task} ${reason}`;
    if (this.#reported.has(key)) return;
    if (this.#reported.size === REPORTED_MAX) this.#reported.clear();
    this.#reported.add(key);
    const message = `Inputs of ${task} are accepted unchecked, because its schema cannot be used: ${reason}`;
    this.#options.onError(new Error(message));
  }
}

function jobInputs(specs: readonly JobSpec[], taskOf: TaskOf) {
  return specs.flatMap((spec) => {
    const schema = taskOf(spec.task)?.inputSchema;
    // A JSON Schema does not apply to binary input. The server cannot read a stored or encrypted value, so only the worker can check that.
    if (schema === undefined || spec.inputContentType !== undefined || hasOpaque(spec.input))
      return [];
    return [{ spec, task: spec.task, schema, input: spec.input }];
  });
}

function unusableSchema(reason: string): AppError {
  return invalidWorkflow([
    { field: "inputSchema", message: `inputSchema cannot be used: ${reason}` },
  ]);
}
