/** The keys that lead to a definition and to a binding. They are the same symbols in every copy of this package. */

/** On a type, and on each task or address that was made with one. */
export const definitionKey: unique symbol = Symbol.for('conclave.typeDefinition');

/** On a handler that `handle` has made, and on the item of `tasks` that has it. */
export const bindingKey: unique symbol = Symbol.for('conclave.handlerBinding');
