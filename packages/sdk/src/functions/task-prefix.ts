/** Before the name of a function, it is the name of its task. */
export const FUNCTION_TASK_PREFIX = "function:";
