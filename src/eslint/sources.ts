/** Recognises the calls whose values differ in a replay. */
import type { Node } from 'estree';
import { ancestorsOf, dottedNameOf, functionAround } from './nodes.ts';

/** Also those of Luxon, Day.js and Moment. With an argument, most of them parse a date instead. */
const clock =
  /^(?:Date|Date\.now|performance\.now|DateTime\.(?:now|utc|local)|dayjs|moment|Temporal\.Now\.\w+)$/;
/** Their argument is a time zone, so they read the clock with or without one. */
const temporalClock = /(?:^|\.)Temporal\.Now\.\w+$/;
export const chance =
  /^(?:Math\.random|(?:\w+\.)?random(?:UUID|Bytes|Int)|uuid(?:v[47]|\.v[47])?|nanoid|ulid)$/;
const logging = /(?:^|\.)(?:console|log|logger)(?:\.|$)/;

export function readsClock(node: Node): boolean {
  if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return false;
  return clock.test(dottedNameOf(node.callee)) && node.arguments.length === 0;
}

export function readsTemporalClock(node: Node): boolean {
  return node.type === 'CallExpression' && temporalClock.test(dottedNameOf(node.callee));
}

/** Whether the node is such a function, as in `.default(Date.now)`. */
export function isClockFunction(node: Node): boolean {
  const name = node.type === 'MemberExpression' ? dottedNameOf(node) : '';
  return name === 'Date.now' || temporalClock.test(name);
}

export function isLogged(node: Node): boolean {
  return ancestorsOf(node, functionAround(node)).some(
    (each) => each.type === 'CallExpression' && logging.test(dottedNameOf(each.callee)),
  );
}
