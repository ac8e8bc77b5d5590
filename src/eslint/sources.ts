/** Recognises the calls whose values differ in a replay. */
import type { Node } from 'estree';
import { ancestorsOf, dottedNameOf, functionAround } from './nodes.ts';

/** Also those of Luxon, Day.js and Moment. With an argument, most of them parse a date instead. */
const clock =
  /^(?:Date|Date\.now|performance\.now|DateTime\.(?:now|utc|local)|dayjs|moment|Temporal\.Now\.\w+)$/;
const logging = /(?:^|\.)(?:console|log|logger)(?:\.|$)/;

export function readsClock(node: Node): boolean {
  if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return false;
  return clock.test(dottedNameOf(node.callee)) && node.arguments.length === 0;
}

export function isLogged(node: Node): boolean {
  return ancestorsOf(node, functionAround(node)).some(
    (each) => each.type === 'CallExpression' && logging.test(dottedNameOf(each.callee)),
  );
}
