/** The warnings that need the schemas of a task's type. The context carries them, so that a client which defines a type does not load them. */
import { workflowOf, type WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { lossInTaskResult } from './result-losses.ts';
import { needsCorrection } from '../journal/names.ts';
import { convertedAgain, warningOfRemovedField } from './schema-effects.ts';
import type { TypeWarnings } from '../../definition/context.ts';

export const typeWarnings: TypeWarnings = {
  ofSuccessor: async (context, schema, payloads) => {
    const warning = warningOfRemovedField(payloads);
    if (warning !== null) warnerFor(context).warn(warning);
    const field = await convertedAgain(schema, payloads);
    if (field === undefined) return;
    const mistake = `the payload's schema would convert ${field} again for the successor; pass continueAsNew the schema's input, not its output`;
    await workflowOf(context).fail(needsCorrection(mistake));
  },
  ofChildResult: (context, type, result) => {
    const loss = lossInTaskResult(result);
    if (loss !== null) warnerFor(context).warn(`the result of ${type} ${loss}`);
    return loss !== null;
  },
};

/** The attempt behind a context is created only if there is a warning. */
function warnerFor(context: object): Pick<WorkflowAttempt, 'warn'> {
  return { warn: (text, options) => workflowOf(context).warn(text, options) };
}
