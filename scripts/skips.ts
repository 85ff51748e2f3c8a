/** A complete run, as before a release, fails for everything that it skips, except what is listed here. */

/** `.ci/run --all` sets it. */
const IS_COMPLETE = process.env["BATON_TEST_COMPLETE"] === "true";

const ALLOWED = [
  // These need root, and a release does not.
  /\/db\/embedded\/(?:binaries|data-directory|embedded|embedded-trouble)(?:\.ci|\.slow)?\.test\.ts: [^(]*$/,
];

/** @param skips each as `file: test (reason)` */
export function forbiddenSkips(
  skips: readonly string[],
  isComplete = IS_COMPLETE,
): readonly string[] {
  const forbidden = isComplete
    ? skips.filter((skip) => !ALLOWED.some((one) => one.test(skip)))
    : [];
  return forbidden.map((skip) => `${skip}: a complete run must not skip this`);
}
