/** The section "Keys" of docs/workflow-reference.md, for the reference interpreter: what a run remembers when steps are reset. */
import { blocksAround, type Node } from "./reference-steps.ts";

type LoopingNode = Node<{ readonly iteration: number }>;

export interface Place {
  /** Such as `/loop/2/step/0/`. The path of a block begins the paths of its steps. */
  readonly path: string;
  /** Changes with a rerun. */
  readonly id: string;
  /** Changes with a rerun or a compensation. */
  readonly key: string;
}

export class Memory {
  /** Payloads of signals and approvals, by the id of the place. */
  received = new Map<string, unknown>();
  readonly #rerun: string[] = [];
  readonly #undone: string[] = [];

  placeOf(node: LoopingNode, index?: number): Place {
    const blocks = blocksAround(node)
      .reverse()
      .flatMap(({ name, step, progress }) => (step.loop ? [name, progress?.iteration ?? 1] : name));
    return this.#at(`/${[...blocks, node.name, index ?? []].flat().join("/")}/`);
  }

  rerun(node: LoopingNode): void {
    this.#rerun.push(this.placeOf(node).path);
  }

  undo({ path, key }: Place): void {
    if (this.#at(path).key === key) this.#undone.push(path);
  }

  #at(path: string): Place {
    const count = (paths: readonly string[]): number =>
      paths.filter((one) => path.startsWith(one)).length;
    const id = `${path} ${count(this.#rerun)}`;
    return { path, id, key: `${id} ${count(this.#undone)}` };
  }
}
