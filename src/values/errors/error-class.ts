export type ErrorClass = abstract new (...args: never[]) => Error;
