/**
 * Parses the text of a handler, for the mistakes that nothing at run time can observe. The findings lead to warnings and refusals, and never
 * decide that something runs.
 *
 * The build replaces this file (`infra/lazy-modules.ts`), so that only an agent which runs a workflow loads the parser.
 */
import { parse, type AnyNode } from 'acorn';
import { fullAncestor } from 'acorn-walk';
import { stepAssignmentsIn, type StepAssignment } from './step-assignments.ts';
import { alternativesIn, type Alternative } from './alternatives.ts';

export interface HandlerFindings {
  readonly assignments: readonly StepAssignment[];
  readonly alternatives: readonly Alternative[];
}

/** `source` is the text of a function. One that cannot be analysed, such as a bound function, has no findings. */
export function findingsIn(source: string): HandlerFindings {
  // A method's text is valid only inside an object.
  return analysed(`(${source})`) ?? analysed(`({${source}})`) ?? { assignments: [], alternatives: [] };
}

/** Syntax that the parser or the analysis does not know must not fail an attempt. */
function analysed(text: string): HandlerFindings | null {
  try {
    const program = parse(text, {
      ecmaVersion: 'latest',
      sourceType: 'module',
      ranges: true,
      checkPrivateFields: false,
    });
    const parents = new Map<AnyNode, AnyNode | undefined>();
    fullAncestor(program, (node, _, ancestors) => void parents.set(node, ancestors.at(-2)));
    return {
      assignments: stepAssignmentsIn(program, parents, text),
      alternatives: alternativesIn(parents),
    };
  } catch {
    return null;
  }
}
