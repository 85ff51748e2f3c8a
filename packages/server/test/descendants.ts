/** The CPU time of all processes that this one has started, directly or not. Needs Linux's /proc, and finds none elsewhere. */
import { existsSync, readdirSync, readFileSync } from "node:fs";

const TICK_MS = 10;
const HAS_PROC = existsSync("/proc/self/stat");

interface ProcessState {
  readonly parent: number;
  /** With that of its children that have ended. */
  readonly cpuMs: number;
  readonly childrenCpuMs: number;
  readonly isRunnable: boolean;
}

export class Descendants {
  #members = new Map<number, ProcessState>();
  #strangers = new Set<number>([process.pid]);
  /** Of orphans that have ended: no member inherits their time. */
  #orphansCpuMs = 0;

  /** @returns their CPU time so far, and whether one runs or waits for a core */
  read(): Pick<ProcessState, "cpuMs" | "isRunnable"> {
    if (!HAS_PROC) return { cpuMs: 0, isRunnable: false };
    const before = this.#members;
    const members = new Map<number, ProcessState>();
    const strangers = new Set<number>();
    const isOurs = (pid: number): boolean =>
      pid === process.pid || before.has(pid) || members.has(pid);
    // Before the members, so that one that ends meanwhile does not count twice.
    let cpuMs = stateOf(process.pid)?.childrenCpuMs ?? 0;
    for (const pid of readdirSync("/proc").map(Number).filter(Number.isInteger).sort(ascending)) {
      const state = this.#strangers.has(pid) ? undefined : stateOf(pid);
      if (state !== undefined && (before.has(pid) || isOurs(state.parent))) members.set(pid, state);
      else strangers.add(pid);
    }
    for (const [pid, state] of before) {
      if (!members.has(pid) && !isOurs(state.parent)) this.#orphansCpuMs += state.cpuMs;
    }
    [this.#members, this.#strangers] = [members, strangers];
    for (const state of members.values()) cpuMs += state.cpuMs;
    return {
      cpuMs: cpuMs + this.#orphansCpuMs,
      isRunnable: members.values().some(({ isRunnable }) => isRunnable),
    };
  }
}

function ascending(left: number, right: number): number {
  return left - right;
}

/** See proc_pid_stat(5). @returns undefined when the process has ended */
function stateOf(pid: number): ProcessState | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, "utf8");
  } catch {
    return undefined;
  }
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const msAt = (index: number): number =>
    (Number(fields[index]) + Number(fields[index + 1])) * TICK_MS;
  return {
    parent: Number(fields[1]),
    cpuMs: msAt(11) + msAt(13),
    childrenCpuMs: msAt(13),
    isRunnable: fields[0] === "R",
  };
}
