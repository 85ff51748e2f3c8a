/** Nested workflow definitions from a sequence of choices. Choice 0 is always the simplest, so small choices give small cases. */
import type { StepDefinition, StepDefinitions, WorkflowDefinition } from "@baton/server/internal";

/** Gives a whole number below `count`. */
export type Choose = (count: number) => number;

export const FEATURES = [
  "compensate",
  /** `needs` and references that cross the boundaries of groups in both directions. */
  "crossing",
  /** What makes the result depend on the order in which jobs end: `needsAny`, `failFast`, `end` and `set`. */
  "races",
  /** `when`, `optional` and `failuresMax`. */
  "reactions",
  "signals",
] as const;
export type Feature = (typeof FEATURES)[number];

export const MODEL_TASK = "model";
/** The input of every run. */
export const MODEL_INPUT = { tag: "", yes: true, text: "a", list: [1, 2] };

/** Where a step is generated. */
interface Place {
  readonly depth: number;
  /** Templates that tell its executions apart. */
  readonly tag: string;
  /** Steps that it can reference, and those that it can name in `needs`. */
  readonly readable: readonly string[];
  readonly nameable: readonly string[];
  readonly isItem?: boolean;
  readonly isChild?: boolean;
  readonly isFinally?: boolean;
}

export function generateWorkflow(
  choose: Choose,
  features: readonly Feature[] = FEATURES,
): WorkflowDefinition {
  const generator = new Generator(choose, features);
  return generator.workflow({ depth: 0, tag: "${input.tag}", readable: [], nameable: [] });
}

class Generator {
  readonly #choose: Choose;
  readonly #features: readonly Feature[];
  #count = 0;

  constructor(choose: Choose, features: readonly Feature[]) {
    this.#choose = choose;
    this.#features = features;
  }

  workflow(place: Place): WorkflowDefinition {
    const { steps, readable } = this.#steps(place);
    const last = { ...place, depth: place.depth + 2, readable, isFinally: true };
    return {
      name: "model",
      steps,
      variables: { v: 0 },
      ...(this.#chance(4) && { finally: this.#steps(last).steps }),
      ...(this.#chance(2) && { output: [...readable.map(readOf), "${variables.v}"] }),
      ...(this.#chance(6, "races") && { failFast: true }),
    };
  }

  /** Steps only refer to earlier ones, so there are no cycles. The definition lists them in either order. */
  #steps(place: Place): Pick<Place, "readable" | "nameable"> & { readonly steps: StepDefinitions } {
    const entries: (readonly [string, StepDefinition])[] = [];
    let { readable, nameable } = place;
    for (let left = this.#choose([5, 3, 2][place.depth] ?? 2); left >= 0; left -= 1) {
      const name = `s${(this.#count += 1)}`;
      const made = this.#step(name, { ...place, readable, nameable });
      entries.push([name, made.step]);
      // A step after an `end` without a condition would be refused.
      if (made.step.end !== undefined && made.step.if === undefined) continue;
      ({ readable, nameable } = made);
    }
    const steps = Object.fromEntries(this.#chance(4) ? entries.reverse() : entries);
    return { steps, readable, nameable };
  }

  #step(
    name: string,
    place: Place,
  ): Pick<Place, "readable" | "nameable"> & { readonly step: StepDefinition } {
    const needs = this.#some(place.nameable);
    const hasNeeds = needs.length > 0;
    const rules: StepDefinition = {
      ...(hasNeeds && { needs }),
      ...(hasNeeds && this.#chance(4, "reactions") && { when: this.#pick(["ended", "failed"]) }),
      ...(hasNeeds && this.#chance(8, "races") && { needsAny: true }),
      ...(this.#chance(7, "reactions") && { optional: true }),
    };
    const isPlain = !rules.when && !rules.needsAny && !rules.optional;
    const inside = { ...place, depth: place.depth + 1, nameable: [] };
    let { readable, nameable } = place;
    const block = (inner: Place): StepDefinitions => {
      const made = this.#steps(inner);
      readable = [...new Set([...readable, ...made.readable.filter((one) => one !== name)])];
      if (inner.nameable === place.nameable) ({ nameable } = made);
      return made.steps;
    };
    const isCrossing = isPlain && this.#features.includes("crossing");
    const actions: (() => StepDefinition)[] = [
      () => ({ steps: block(isCrossing ? { ...inside, nameable } : inside) }),
      () => ({ steps: block(isCrossing ? { ...inside, nameable } : inside) }),
      () => ({
        switch: this.#pick([
          "${input.text}",
          "b",
          ...place.readable.map((one) => `\${${one}.state}`),
        ]),
        cases: { a: block(inside), [this.#pick(["default", "succeeded"])]: block(inside) },
      }),
      () => ({
        loop: this.#pick([
          { items: this.#list() },
          { while: `${name}.iteration < 2` },
          { while: `${name}.iteration < 9`, iterationsMax: 2 },
        ]),
        steps: block({ ...inside, tag: `${place.tag}/\${${name}.iteration}` }),
      }),
      () => {
        const tag = "${item}";
        const items = [0, 1, 2].slice(this.#choose(3)).map((index) => `${place.tag}/${index}`);
        const { steps } = this.#steps({ ...inside, tag, isItem: true });
        return { ...this.#each(items), steps };
      },
      () => {
        const isEach = this.#chance(3);
        const input = { ...MODEL_INPUT, tag: isEach ? `${place.tag}/\${index}` : place.tag };
        const child = { ...inside, tag: "${input.tag}", readable: [], isChild: true };
        const definition = this.workflow({ ...child, isItem: false, isFinally: false });
        return { ...(isEach && this.#each(this.#list())), workflow: "model", definition, input };
      },
    ];
    const action =
      place.depth < 3 && this.#chance(3) ? this.#pick(actions)() : this.#leaf(name, place);
    const isGuard = action.end !== undefined;
    const canUndo = !isGuard && place.isFinally !== true && this.#chance(6, "compensate");
    const tag = `${place.tag}${action.each === undefined ? "" : "/${index}"}`;
    const step = {
      ...action,
      ...rules,
      ...(this.#chance(isGuard ? 1 : 6) && { if: this.#condition(place) }),
      ...(canUndo && { compensate: this.#job(`undo ${name} ${tag}`, [name]) }),
    };
    return { step, readable: [...readable, name], nameable: [...nameable, name] };
  }

  #leaf(name: string, place: Place): StepDefinition {
    const reads = this.#some(place.readable);
    const job = this.#job(`${name} ${place.tag}`, reads);
    const has = (feature: Feature): boolean => this.#features.includes(feature);
    const waits = has("signals") && place.isChild !== true;
    return this.#pick([
      ...Array.from({ length: 6 }, () => job),
      { ...this.#each(this.#list()), ...this.#job(`${name} ${place.tag}/\${index}`, reads) },
      { pass: { name, reads: reads.map(readOf), absent: "${input.none}" } },
      waits ? { wait: { signal: "go" } } : job,
      waits ? { approval: {} } : job,
      has("races") && place.isItem !== true ? { set: { v: `${name}(\${variables.v})` } } : job,
      has("races")
        ? { end: { state: this.#pick(["failed", "succeeded", "cancelled"]), output: name } }
        : job,
    ]);
  }

  #job(id: string, reads: readonly string[]): StepDefinition {
    const input = { id, reads: reads.map(readOf), v: "${variables.v}" };
    return { task: MODEL_TASK, maxAttempts: 1, input };
  }

  #each(each: unknown): StepDefinition {
    return {
      each,
      ...(this.#chance(2) && { parallelMax: 1 + this.#choose(2) }),
      ...(this.#chance(4, "reactions") && { failuresMax: 1 }),
    };
  }

  #list(): unknown {
    return this.#pick(["${input.list}", [1, 2, 3], [1, 2, 3], [1], [], "${input.text}"]);
  }

  #condition({ readable }: Place): string {
    const ofSteps = this.#some(readable).map((name) => `${name}.state != "succeeded"`);
    const others = ["input.yes == false", "input.yes == true", "input.yes == true"];
    const rare = this.#features.includes("races") ? "variables.v == 0" : "input.yes == true";
    return this.#pick([
      ...others,
      ...ofSteps,
      ...ofSteps,
      this.#chance(3) ? "input.text < 1" : rare,
    ]);
  }

  /** Up to two, mostly of the latest. */
  #some(names: readonly string[]): readonly string[] {
    if (names.length === 0) return [];
    const picked = Array.from({ length: this.#choose(3) }, () => this.#pick(names.toReversed()));
    return [...new Set(picked)];
  }

  #pick<const Value>(values: readonly Value[]): Value {
    const value = values[this.#choose(values.length)];
    if (value === undefined) throw new Error("there is nothing to choose from");
    return value;
  }

  #chance(oneIn: number, feature?: Feature): boolean {
    const isAllowed = feature === undefined || this.#features.includes(feature);
    return isAllowed && this.#choose(oneIn) === oneIn - 1;
  }
}

function readOf(name: string): unknown {
  return [`\${${name}.state}`, `\${${name}.output}`];
}
