// @ts-check
/**
 * Loads the optional peer. A plain `require` inside `try` is the form that Node, Jest and bundlers all treat as optional.
 *
 * @returns {typeof import("@opentelemetry/api") | null} null when it is not installed
 */
exports.requireOpenTelemetry = () => {
  try {
    return require("@opentelemetry/api");
  } catch {
    return null;
  }
};
