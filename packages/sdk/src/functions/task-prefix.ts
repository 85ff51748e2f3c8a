/** The task of a durable function is named by this prefix and the function's name. */
export const FUNCTION_TASK_PREFIX = "function:";
