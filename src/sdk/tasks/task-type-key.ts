/** The key under which a task refers to its definition. It is the same symbol in every copy of this package. */
export const taskType: unique symbol = Symbol.for('conclave.taskType');
