/** Precedes the JWT of a task token. It tells such a token from one that an authenticating proxy forwards, and secret scanners can find it. */
export const TASK_TOKEN_PREFIX = 'conclave-task.';
