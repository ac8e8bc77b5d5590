/** Routes that cancel a reminder. They need the scope `operate`, since a reminder does not belong to whoever has set it. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { Label } from '../../wire/messages/workflows.ts';
import type { Backend } from '../backend.ts';
import { answers, problems, writing } from '../schemas/openapi.ts';
import { byId } from '../schemas/pages.ts';
import { asOf, exactly } from '../schemas/schemas.ts';
import { nameParameters } from './snapshots.ts';

interface Cancellation {
  readonly Params: { readonly task_id?: string };
  readonly Body: { readonly task_type?: string; readonly name?: string; readonly reminder: string };
}

const reminder = { ...Label, description: 'name of the reminder' };
const outcome = exactly({
  is_cancelled: {
    type: 'boolean',
    description: 'false if there is no such task or reminder, or it is already in the mailbox',
  },
  as_of: asOf,
});
const common = {
  tags: ['tasks'],
  response: { 200: answers('whether it was cancelled', outcome), ...problems(409) },
};

export function addCancelReminder(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  const cancel = async (request: FastifyRequest<Cancellation>, reply: FastifyReply): Promise<object> => {
    const { task_type: type, name, reminder: cancelReminder } = request.body;
    const body = { id: request.params.task_id, type, name, cancelReminder, key: freshKey() };
    const { isCancelled } = await writes.write({ request, reply }, 'cancelReminder', body);
    return reads.answer(reply, { is_cancelled: isCancelled });
  };
  const ofId = {
    ...common,
    operationId: 'cancelReminder',
    summary: 'Cancel a reminder of a task',
    params: byId('task_id'),
    body: { ...exactly({ reminder }), examples: [{ reminder: 'expiry' }] },
  };
  app.post<Cancellation>('/coordination/tasks/:task_id/cancel-reminder', writing('operate', ofId), cancel);
  const ofName = {
    ...common,
    operationId: 'cancelReminderByName',
    summary: 'Cancel a reminder of the task that has a name',
    body: {
      ...exactly({ ...nameParameters, reminder }),
      examples: [{ task_type: 'order', name: 'order-17', reminder: 'expiry' }],
    },
  };
  app.post<Cancellation>('/coordination/tasks/cancel-reminder', writing('operate', ofName), cancel);
}
