import { ruleOf } from '../rule.ts';

/** The types cannot mark this call as deprecated: that takes an overload, through which a generic wrapper infers nothing. */
export const noImplicitStrict = ruleOf(
  'A type of actors must say whether it is strict',
  {
    implicit:
      '{{name}} has no `strict`. Add `strict: true` to a new type. To keep the behaviour of an existing type, add `strict: false`.',
  },
  ({ file }) =>
    file.calls
      .filter(
        ({ callee, arguments: [, definition] }) =>
          /^(?:define|declare)Actor$/.test(file.exportedNameOf(callee)) &&
          definition !== undefined &&
          !file.mayHave(definition, 'strict'),
      )
      .map(({ callee }) => ({ node: callee, messageId: 'implicit', shown: { name: callee } })),
);
