// @ts-check
/** The build replaces this with the code of thread.cjs and all that it imports. See scripts/build/lease-thread.ts. */
module.exports = "";
