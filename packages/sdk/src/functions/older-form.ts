/** Why this runtime cannot run `workflow({ run })`, whose look-ahead would raise unhandled rejections there; undefined if it can. */
export const OLDER_FORM_REFUSAL =
  globalThis.process?.versions?.["bun"] === undefined
    ? undefined
    : "workflow({ run }) needs v8.promiseHooks, which Bun lacks";
