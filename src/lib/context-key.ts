/**
 * The member of a handler's context that leads to all that is not public. It is enumerable, so a wrapper's copy of the context has it, and
 * it is the same symbol in every copy of this package.
 */
export const contextKey: unique symbol = Symbol.for('conclave.context');
