/** The header `traceparent` of W3C Trace Context, which a job carries from its submit to its worker. */
export interface TraceParent {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** 16 hexadecimal digits. */
  readonly spanId: string;
  /** Bit 1: recorded. */
  readonly traceFlags: number;
}

const FORM = /^(?!ff)[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})$/;

/** Returns undefined for an invalid header, which the standard says to ignore. */
export function readTraceParent(text: string): TraceParent | undefined {
  const [, traceId, spanId, flags = "0"] = FORM.exec(text) ?? [];
  if (traceId === undefined || spanId === undefined) return undefined;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16) };
}

/** The same text, or undefined if it is no valid header. */
export function validTraceParent(text: string | undefined): string | undefined {
  return text !== undefined && FORM.test(text) ? text : undefined;
}

export function traceParentText({ traceId, spanId, traceFlags }: TraceParent): string {
  return `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, "0")}`;
}
