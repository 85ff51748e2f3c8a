/** `@baton/sdk/v2/testing`: the same as `@baton/sdk/testing`, because a task or function under test brings its own defaults. */
export * from "./testing.ts";
