/** The seed of all generated test inputs: fixed, unless BATON_TEST_SEED chooses another. */
export const SEED = Number(process.env["BATON_TEST_SEED"] || 1);

/** The seed of fault plans, which BATON_TORTURE_SEED can choose apart. */
export const TORTURE_SEED = Number(process.env["BATON_TORTURE_SEED"] || SEED);
