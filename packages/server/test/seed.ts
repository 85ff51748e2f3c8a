/** The seed of all generated test inputs: fixed, unless BATON_TEST_SEED chooses another. */
export const SEED = Number(process.env["BATON_TEST_SEED"] || 1);

/** The seed of fault plans, which BATON_TORTURE_SEED can choose apart. */
export const TORTURE_SEED = Number(process.env["BATON_TORTURE_SEED"] || SEED);

/** How much a test generates. `npm run test:long` and `.ci/run --all` set BATON_TEST_SIZE=full. */
export function sized(counts: { readonly usual: number; readonly full: number }): number {
  return process.env["BATON_TEST_SIZE"] === "full" ? counts.full : counts.usual;
}
