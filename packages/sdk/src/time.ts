/** The parsers of durations and instants, so that servers and their commands read them as the SDK does. */
export {
  DURATION_EXAMPLES,
  durationHint,
  readDuration,
  readMilliseconds,
  withMilliseconds,
} from "./time/duration.ts";
export {
  INSTANT_EXAMPLES,
  isCronLike,
  readBound,
  readInstant,
  type ReadInstant,
} from "./time/instant.ts";
