/**
 * Draws a graph with one line for each node, as `git log --graph` draws history:
 *
 *     ●        validate
 *     ├─●─╮    charge
 *     ╰─●─┤    reserve
 *     ╭───╯
 *     ●        ship
 *
 * Edges that begin at the same nodes share one vertical line, so that a fork of fifty steps takes two lines and not fifty. What
 * comes into a node comes from the left or from above, and what leaves it leaves to the right or below.
 */

export interface GraphLine {
  /** Absent: only lines that go on. */
  readonly node: number | undefined;
  /** The drawing with `●` for the node. */
  readonly text: string;
}

/** A vertical line. It leads from a set of nodes to the children that need exactly this set. */
interface Lane {
  readonly from: ReadonlySet<number>;
  childrenLeft: number;
  readonly childCount: number;
  column: number | undefined;
  /** The lane must be right of the nodes that lead to it. If an earlier try has broken that rule, this is the first column that fits. */
  columnMin: number;
}

/** A wider drawing is hard to read. */
const COLUMNS_MAX = 24;
const TRIES_MAX = 500;

/**
 * @param needs by node: the nodes before it, which have smaller numbers. Only the first node has none
 * @returns undefined: the graph is too entangled to be drawn
 */
export function drawGraph(needs: readonly (readonly number[])[]): readonly GraphLine[] | undefined {
  const columnsMin = new Map<string, number>();
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const drawing = new Drawing(needs, columnsMin);
    const lines = drawing.draw();
    if (lines !== undefined) return lines;
    if (Math.max(...columnsMin.values()) > COLUMNS_MAX) return undefined;
  }
  return undefined;
}

class Drawing {
  readonly #needs: readonly (readonly number[])[];
  readonly #columnsMin: Map<string, number>;
  readonly #lanes = new Map<string, Lane>();
  /** The lanes that a node leads to. */
  readonly #out: readonly Lane[][];
  /** By column. */
  readonly #live: (Lane | undefined)[] = [];
  readonly #lines: GraphLine[] = [];

  constructor(needs: readonly (readonly number[])[], columnsMin: Map<string, number>) {
    this.#needs = needs;
    this.#columnsMin = columnsMin;
    this.#out = needs.map(() => []);
    for (const from of needs) {
      if (from.length === 0) continue;
      const key = from.join();
      const known = this.#lanes.get(key);
      const childCount = (known?.childCount ?? 0) + 1;
      this.#lanes.set(key, {
        from: new Set(from),
        childCount,
        childrenLeft: childCount,
        column: undefined,
        columnMin: columnsMin.get(key) ?? 0,
      });
    }
    for (const lane of this.#lanes.values())
      for (const node of lane.from) this.#out[node]?.push(lane);
  }

  /** Undefined: a lane must begin further to the right; `columnsMin` says so now. */
  draw(): readonly GraphLine[] | undefined {
    for (let node = 0; node < this.#needs.length; node += 1) {
      if (!this.#drawNode(node)) return undefined;
    }
    return this.#lines;
  }

  #drawNode(node: number): boolean {
    const key = this.#needs[node]?.join() ?? "";
    const from = this.#lanes.get(key);
    if (from !== undefined && from.childrenLeft === from.childCount) this.#moveLeft(from);
    const start = from?.column;
    const isAlone = from === undefined || from.childCount === 1;
    const column = isAlone ? (start ?? 0) : this.#freeColumn((start ?? 0) + 1);
    const isLast = from !== undefined && (from.childrenLeft -= 1) === 0;

    const row = this.#row();
    if (!isAlone && start !== undefined) {
      row.connect(start, column);
      row.put(start, isLast ? "╰" : "├");
    }
    if (isLast && start !== undefined) this.#live[start] = undefined;
    row.put(column, "●");

    const out = this.#out[node] ?? [];
    const below = out.find((lane) => lane.from.size === 1);
    if (below !== undefined) {
      below.column = column;
      this.#live[column] = below;
    }
    const right = out.filter((lane) => lane !== below);
    const joined = right.map((lane) => {
      const isNew = lane.column === undefined;
      // Its own column is taken while its lanes look for theirs.
      lane.column ??= this.#freeColumn(Math.max(column + 1, lane.columnMin));
      this.#live[lane.column] = lane;
      return { column: lane.column, isNew, lane };
    });
    const wrong = joined.find((one) => one.column <= column);
    if (wrong !== undefined) {
      this.#columnsMin.set([...wrong.lane.from].join(), column + 1);
      return false;
    }
    const last = Math.max(column, ...joined.map((one) => one.column));
    row.connect(column, last);
    for (const { column: at, isNew } of joined) {
      row.put(at, at === last ? (isNew ? "╮" : "┤") : isNew ? "┬" : "┼");
    }
    this.#lines.push({ node, text: row.text() });
    return true;
  }

  /** All that leads to a lane is drawn: it goes on as far to the left as there is room. */
  #moveLeft(lane: Lane): void {
    const { column = 0 } = lane;
    if (lane.from.size === 1) return;
    const free = this.#freeColumn(0);
    if (free >= column) return;
    const row = this.#row();
    row.connect(free, column);
    row.put(free, "╭");
    row.put(column, "╯");
    this.#lines.push({ node: undefined, text: row.text() });
    this.#live[column] = undefined;
    this.#live[free] = lane;
    lane.column = free;
  }

  #freeColumn(from: number): number {
    let column = from;
    while (this.#live[column] !== undefined) column += 1;
    return column;
  }

  #row(): Row {
    // The list may have holes.
    return new Row(Array.from(this.#live, (lane) => lane !== undefined));
  }
}

/** Columns are two characters wide: a place for a lane or a node, and one for what connects them. */
class Row {
  readonly #characters: string[];

  constructor(isLive: readonly boolean[]) {
    this.#characters = isLive.flatMap((live) => [live ? "│" : " ", " "]);
  }

  put(column: number, character: string): void {
    this.#fill(2 * column + 1);
    this.#characters[2 * column] = character;
  }

  /** Lanes between both ends go on behind the connection. */
  connect(from: number, to: number): void {
    this.#fill(2 * to + 1);
    for (let at = 2 * from + 1; at < 2 * to; at += 1) {
      if (this.#characters[at] === " ") this.#characters[at] = "─";
    }
  }

  text(): string {
    return this.#characters.join("").trimEnd();
  }

  #fill(length: number): void {
    while (this.#characters.length < length) this.#characters.push(" ");
  }
}
