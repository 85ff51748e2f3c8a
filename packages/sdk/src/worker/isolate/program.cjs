// @ts-check
/** The program of an isolated attempt. CommonJS, because only that knows its own path in both the source and the build. */
exports.programPath = typeof __filename === "string" ? __filename : "";

if (typeof module === "object" && require.main === module && __filename.endsWith("program.cjs")) {
  // The SDK imports this file too, which Node refuses while it is being evaluated.
  process.nextTick(() => require("./serve-attempt.ts").serveAttempt());
}
