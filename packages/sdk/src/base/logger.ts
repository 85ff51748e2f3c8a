/** Where a worker or a client says what happened: contact lost, an attempt failed, a job without workers. */
export interface WorkerLogger {
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void;
  info(message: string, fields?: Readonly<Record<string, unknown>>): void;
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void;
  error(message: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** Writes warnings and errors to stderr, one line each, and discards the other levels. */
export const stderrLogger: WorkerLogger = {
  debug: () => undefined,
  info: () => undefined,
  warn: (message, fields) => void process.stderr.write(line("warn", message, fields)),
  error: (message, fields) => void process.stderr.write(line("error", message, fields)),
};

function line(
  level: string,
  message: string,
  fields: Readonly<Record<string, unknown>> | undefined,
): string {
  const shown = Object.entries(fields ?? {}).map(([name, value]) => ` ${name}=${valueText(value)}`);
  return `baton ${level}: ${message}${shown.join("")}\n`;
}

/** Formats a log field. A string without spaces, quotes or `=` stays as it is, and any other value becomes JSON. */
export function valueText(value: unknown): string {
  return typeof value === "string" && /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value);
}
