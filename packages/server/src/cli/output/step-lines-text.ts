/** A drawn graph with columns of text beside it. */
import type { StepLine } from "./step-graph.ts";
import { charactersOf } from "./table.ts";
import { columnsOf, paint, printable, type Style } from "./terminal.ts";

/** A text with its colour. */
export type Cell = readonly [text: string, style?: Style];

export interface StepCells {
  /** In the graph. */
  readonly mark: Cell;
  readonly cells: readonly Cell[];
}

const TITLES = {
  steps: undefined,
  compensation: "after a failure, cancel or timeout",
  finally: "at the end",
};

const GAP = 2;
const CELL_CHARACTERS_MAX = 60;

/**
 * @param head of the columns
 * @param show what stands in the place and beside the line of some steps
 */
export function stepLinesText(
  head: readonly string[],
  lines: readonly StepLine[],
  show: (line: StepLine) => StepCells,
): string {
  const rows = lines.map((line) => {
    if (line.steps.length === 0) return { line, mark: ["○", "dim"] as const, cells: [] };
    const { mark, cells } = show(line);
    return {
      line,
      mark,
      cells: cells.map(([text, style]) => [cut(printable(text)), style] as const),
    };
  });
  const graphWidth = Math.max(...lines.map(({ graph }) => graph.length)) + GAP;
  const widths = head.map((title, at) =>
    Math.max(title.length, ...rows.map(({ cells }) => charactersOf(cells[at]?.[0] ?? ""))),
  );
  const texts = rows.flatMap(({ line, mark, cells }, index) => {
    const drawn = graphText(line.graph, mark) + " ".repeat(graphWidth - line.graph.length);
    const text = cells
      .map(([cell, style], at) => {
        const space = " ".repeat((widths[at] ?? 0) - charactersOf(cell) + GAP);
        return (style === undefined || cell === "" ? cell : paint(style, cell)) + space;
      })
      .join("");
    const title = line.section === lines[index - 1]?.section ? undefined : TITLES[line.section];
    return [...(title === undefined ? [] : ["", paint("dim", title)]), (drawn + text).trimEnd()];
  });
  const heads = head.map((title, at) => title.padEnd((widths[at] ?? 0) + GAP)).join("");
  return [" ".repeat(graphWidth) + paint("bold", heads.trimEnd()), ...texts].join("\n");
}

/** Characters that are left beside columns of these widths. */
export function charactersLeft(lines: readonly StepLine[], widths: readonly number[]): number {
  const graph = Math.max(...lines.map((line) => line.graph.length)) + GAP;
  const taken = widths.reduce(
    (sum, width) => sum + Math.min(width, CELL_CHARACTERS_MAX) + GAP,
    graph,
  );
  return (columnsOf(process.stdout) ?? 120) - taken;
}

function graphText(graph: string, [mark, style]: Cell): string {
  const at = graph.indexOf("●");
  if (at < 0) return paint("dim", graph);
  const dim = (text: string): string => (text === "" ? "" : paint("dim", text));
  const painted = style === undefined ? mark : paint(style, mark);
  return dim(graph.slice(0, at)) + painted + dim(graph.slice(at + 1));
}

function cut(text: string): string {
  return text.length <= CELL_CHARACTERS_MAX ? text : `${text.slice(0, CELL_CHARACTERS_MAX - 1)}…`;
}
