import type { CallExpression } from 'estree';
import { parentOf } from '../nodes.ts';
import { ruleOf } from '../rule.ts';
import { isLogged } from '../sources.ts';
import { isUnstableValue } from './no-unstable-value.ts';

/** Those of Node.js, uuid, Nano ID, ULID and cuid. */
const generator = /^(?:(?:\w+\.)?random(?:UUID|Bytes)|(?:uuid\.?)?v[1467]|uuid|nanoid|ulid|cuid|createId)$/;

export const noIdOutsideStep = ruleOf(
  'A workflow must not generate an id outside its steps',
  {
    id: "Each replay gets another id from `{{value}}`. Use the context's `uuid(name)`, or return the id from a step.",
  },
  (workflows) => {
    const { file } = workflows;
    const generates = ({ callee }: CallExpression): boolean =>
      generator.test(file.libraryNameOf(callee)) && !workflows.holds(callee, 'context.uuid');
    const isOnlyLogged = (call: CallExpression): boolean =>
      file.placesOf(call).every((each) => {
        const isHeld = parentOf(each)?.type === 'VariableDeclarator' && file.placesOf(each).length > 1;
        return isHeld || isLogged(each);
      });
    return workflows
      .replayedCalls(generates)
      .filter((call) => !isOnlyLogged(call) && !isUnstableValue(call, workflows))
      .map((node) => ({ node, messageId: 'id', shown: { value: node } }));
  },
);
