/** Tasks that wait: the outline that `explain_task` shows, and the tool that sends a message. */
import {
  byStatusOf,
  notableOf,
  OUTLINE_PREVIEW_LENGTH,
  stepsOf,
  valueLine,
} from '../domain/workflows/workflow-outline.ts';
import { ConclaveError } from '../domain/base/errors.ts';
import { shapeOf } from '../wire/validation/naming.ts';
import { Type } from '../wire/validation/schema.ts';
import { Closed, type TaskView } from '../wire/views/views.ts';
import { ReceiptSchema, SendSchema, type WorkflowView } from '../wire/messages/send.ts';
import type { Grants } from './grants.ts';
import { checkRecipient, checkReplyAddresses } from './recipients.ts';
import { pick, toolOf, type Ask, type Tool } from './tool.ts';

/** Few enough to leave most of an answer's budget to the payload, the result and the attempts. */
const STEPS_SHOWN = 20;
const ITEMS_SHOWN = 10;

/** The task or, if it was continued, its latest successor. */
export async function latestTask(ask: Ask, id: string): Promise<TaskView> {
  const task = await ask('task', { id });
  return task.successor === undefined ? task : ask('task', { id, latest: true });
}

export async function outlineOf(ask: Ask, task: TaskView): Promise<object> {
  const query = { id: task.id, preview: OUTLINE_PREVIEW_LENGTH };
  const pages: WorkflowView[] = [await ask('workflow', query)];
  for (let cursor = pages[0]?.next; typeof cursor === 'string'; cursor = pages.at(-1)?.next)
    pages.push(await ask('workflow', { ...query, cursor }));
  const saved = pages.flatMap((page) => page.saved);
  const steps = stepsOf(saved, task, Date.now());
  const sent = pages.flatMap((page) => page.messages).filter(({ kind }) => kind === 'sent');
  const children = pages.flatMap((page) => page.children);
  return {
    states: task.waiting?.states ?? [],
    steps: steps.slice(-STEPS_SHOWN),
    stepsTotal: steps.length,
    unread: sent.slice(0, ITEMS_SHOWN).map(valueLine),
    unreadTotal: sent.length,
    children: notableOf(children, ITEMS_SHOWN),
    childrenByStatus: byStatusOf(children),
  };
}

/** It cannot start a task, since that would bypass the grant to submit and its approval. */
export function sendTool(types: Grants['send']): Tool {
  const only = types === '*' ? '' : ` Only tasks of these types: ${types.join(', ')}.`;
  return toolOf({
    name: 'send_message',
    description: `Sends a message to an open task, or an event to a statechart. explain_task says which types it waits for.${only}`,
    hints: { readOnlyHint: false, destructiveHint: true, idempotentHint: true, openWorldHint: true },
    takes: Closed({
      key: Type.String({ minLength: 1, maxLength: 255 }),
      ...pick(SendSchema.properties, 'id', 'type', 'name', 'message'),
    }),
    says: {
      key: 'idempotency key that you choose; reuse it when you retry',
      id: 'task id; or give type and name',
      type: 'task type, with name',
      name: 'name of the task, with type',
      message: 'any JSON, usually an object with a `type`',
    },
    gives: shapeOf(ReceiptSchema, new Map()),
    run: async ({ ask, keyOf }, { key, ...outgoing }) => {
      await checkRecipient(ask, types, outgoing);
      await checkReplyAddresses(ask, types, outgoing.message);
      return ask('send', { ...outgoing, idempotencyKey: keyOf(key) }).catch((error: unknown) => {
        if (!(error instanceof ConclaveError) || error.code !== 'NOT_FOUND') throw error;
        throw new ConclaveError(error.code, error.message.replace(/; send with orStart.*/, ''));
      });
    },
  });
}
