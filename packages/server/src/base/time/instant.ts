/** The SDK's parsers, for code that may import no package. */
export { INSTANT_EXAMPLES, readInstant } from "@baton/sdk/time";
