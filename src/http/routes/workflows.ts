/** The route that reads what a waiting task keeps, and those for the state of an actor. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { largeBytesIn, withLargeItems } from '../../sdk/client.ts';
import { actorStateFrom } from '../../wire/messages/calls.ts';
import { asksForOneValue, type WorkflowQuery, type WorkflowView } from '../../wire/messages/send.ts';
import { checkContextGrant } from '../access/task-access.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import type { Exchange } from '../requests/writes.ts';
import { whenOf } from '../schemas/moment-query.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';
import { consistent, nameParameters } from './snapshots.ts';

const path = '/coordination/tasks/:task_id';
const tags = ['tasks'];
const params = byId('task_id');

interface ById {
  readonly Params: { readonly task_id: string };
}

export function addWorkflow(
  app: FastifyInstance,
  { reads, queries: fleet, values, largeBodies }: Backend,
): void {
  const schema = {
    operationId: 'getWorkflow',
    tags,
    summary: "Get a task's journal, checkpoints, unread messages and children",
    params,
    querystring: queries.workflow,
    gives: answers('a page of them', ref('Workflow')),
  };
  app.get<ById & { Querystring: WorkflowQuery }>(
    `${path}/workflow`,
    reading(reads, schema),
    (request, reply) => {
      const { task_id: id } = request.params;
      // The value stream has no past.
      const isWhole = asksForOneValue(request.query) && whenOf(request.query) === null;
      const bodyOf = (view: WorkflowView | null): object | Promise<object> => {
        if (view === null) throw new ConclaveError('NOT_FOUND', fleet.missingTask(id));
        const bytes = isWhole ? largeBytesIn(view) : 0;
        if (bytes === 0) return shapes.workflow.outward(view);
        largeBodies.take(reply, bytes);
        return withLargeItems(values, view).then((whole) => shapes.workflow.outward(whole));
      };
      return reads.show({ request, reply }, { look: 'workflow', asked: { ...request.query, id }, bodyOf });
    },
  );
}

export function addActorState(
  app: FastifyInstance,
  { reads, queries: fleet, values, largeBodies }: Backend,
): void {
  const state = { description: 'the state as JSON; null if nobody has called the actor, or it has ended' };
  const common = {
    tags,
    description: 'It does not wait for a running method, and creates nothing.',
    gives: answers('the stored state', exactly({ state, as_of: asOf })),
    refusals: [404, 409],
  };
  const config = { taskToken: { shows: ['state'] } };
  const show = async ({ request, reply }: Exchange, address: WorkflowQuery): Promise<object> => {
    checkContextGrant(request);
    const read = async (query: WorkflowQuery): Promise<WorkflowView> => {
      const view = await fleet.cold.completed(() => fleet.workflow(query));
      largeBodies.take(reply, largeBytesIn(view));
      return withLargeItems(values, view);
    };
    const { asOf: before } = reads;
    return reads.answer(reply, { state: await actorStateFrom(read, address) }, before);
  };
  const ofId = {
    operationId: 'getActorState',
    summary: 'Get the state of an actor',
    params,
    querystring: someOf({ consistent }),
  };
  app.get<ById>(`${path}/state`, { config, ...reading(reads, { ...common, ...ofId }) }, (request, reply) =>
    show({ request, reply }, { id: request.params.task_id }),
  );
  const ofName = {
    operationId: 'getActorStateByName',
    summary: 'Get the state of the actor that has a name',
    querystring: { ...someOf({ ...nameParameters, consistent }), required: ['task_type', 'name'] },
  };
  app.get<{ Querystring: { readonly task_type: string; readonly name: string } }>(
    '/coordination/tasks/state',
    { config, ...reading(reads, { ...common, ...ofName }) },
    (request, reply) => show({ request, reply }, { type: request.query.task_type, name: request.query.name }),
  );
}
