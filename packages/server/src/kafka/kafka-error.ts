/** Errors of the Kafka library, which hides the broker's codes in nested errors. */
import { errorCode } from "../db/error-code.ts";

/** The broker refuses these records, and would take others. */
const RECORD_CODES: readonly string[] = [
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
];
/** This topic cannot be used, and others can. */
const TOPIC_CODES: readonly string[] = [
  "UNKNOWN_TOPIC_OR_PARTITION",
  "INVALID_TOPIC_EXCEPTION",
  "TOPIC_AUTHORIZATION_FAILED",
];

export class KafkaError extends Error {
  /** Of the protocol, the library and the system, such as `MESSAGE_TOO_LARGE`. */
  readonly codes: readonly string[];

  /** @param action what failed, such as "send to jobs.refused" */
  constructor(action: string, error: unknown) {
    const causes = rootCauses(error);
    // For a topic that does not exist, the library replaces the broker's error with one of its own.
    const isUnknownTopic = errorCode(error) === "PLT_KFK_USER";
    const codes = causes.map((cause) =>
      isUnknownTopic ? "UNKNOWN_TOPIC_OR_PARTITION" : codeOf(cause),
    );
    const reasons = new Set(causes.map(({ message }, index) => `${codes[index]}: ${message}`));
    super(`Kafka: cannot ${action}. ${[...reasons].join(" ")}`);
    this.name = "KafkaError";
    this.codes = [...new Set(codes)];
  }
}

/** For `catch`. */
export function failTo(action: string): (error: unknown) => never {
  return (error) => {
    throw new KafkaError(action, error);
  };
}

export function isRecordError(error: unknown): boolean {
  return error instanceof KafkaError && error.codes.some((code) => RECORD_CODES.includes(code));
}

export function isTopicError(error: unknown): boolean {
  return error instanceof KafkaError && error.codes.some((code) => TOPIC_CODES.includes(code));
}

export function rootCauses(error: unknown): readonly Error[] {
  if (!(error instanceof Error)) return [];
  const nested: readonly unknown[] = error instanceof AggregateError ? error.errors : [];
  const causes = [...nested, error.cause].flatMap(rootCauses);
  return causes.length > 0 ? causes : [error];
}

function codeOf(error: Error): string {
  return "apiId" in error ? String(error.apiId) : errorCode(error) || error.name;
}
