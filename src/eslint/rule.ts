/** Makes a rule of the linter from a function that finds mistakes in the workflows of a file. */
import type { Rule } from 'eslint';
import type { Node } from 'estree';
import { LintedFile } from './linted-file.ts';
import { Workflows } from './workflows.ts';

export interface Mistake<Id extends string = string> {
  readonly node: Node;
  readonly messageId: Id;
  /** For each placeholder of the message, the node whose text it shows. */
  readonly shown?: Readonly<Record<string, Node>>;
}

/** By the root of a tree, because oxlint uses one `sourceCode` for all files. */
const analysed = new WeakMap<object, Workflows>();

export function ruleOf<Id extends string>(
  description: string,
  messages: Readonly<Record<Id, string>>,
  find: (workflows: Workflows) => readonly Mistake<NoInfer<Id>>[],
): { readonly meta: Rule.RuleMetaData; create(context: Rule.RuleContext): Record<string, () => void> } {
  return {
    meta: { type: 'problem', docs: { description }, schema: [], messages },
    create: (context) => ({
      'Program:exit'() {
        const { sourceCode } = context;
        const workflows = analysed.get(sourceCode.ast) ?? new Workflows(new LintedFile(sourceCode));
        analysed.set(sourceCode.ast, workflows);
        // Several steps or handlers may share the code that has a mistake.
        const byNode = new Map(find(workflows).map((mistake) => [mistake.node, mistake]));
        for (const { node, messageId, shown = {} } of byNode.values()) {
          const texts = Object.entries(shown).map(
            ([name, each]) => [name, oneLine(workflows.file.textOf(each))] as const,
          );
          context.report({ node, messageId, data: Object.fromEntries(texts) });
        }
      },
    }),
  };
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ');
}
