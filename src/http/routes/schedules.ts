/** Routes to list, set, remove and run schedules. A schedule is paused through the routes of pauses. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { noSchedule } from '../../domain/schedules/decide-schedules.ts';
import { fieldPath, type JsonSchema } from '../../wire/validation/naming.ts';
import {
  removedSince,
  RunScheduleSchema,
  type ScheduleMessage,
  type SchedulesPage,
} from '../../wire/messages/schedules.ts';
import type { Backend } from '../backend.ts';
import { addView, reading } from '../requests/read-route.ts';
import { answers, problems, ref, writing, written } from '../schemas/openapi.ts';
import { pages, queries } from '../schemas/pages.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';

const path = '/coordination/schedules';
const tags = ['schedules'];
const name = { ...(RunScheduleSchema.properties.name as object as JsonSchema), examples: ['nightly'] };
const params = exactly({ name });

interface Named {
  Params: { readonly name: string };
}

export function addSchedules(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, path, {
    operationId: 'listSchedules',
    tags,
    summary: 'List schedules, with their latest and coming ticks',
    querystring: queries.schedules,
    gives: answers('a page of schedules, sorted by name', pages.schedules),
    look: 'schedules',
    bodyOf: ({ schedules, total, next }) => ({
      items: schedules.map(shapes.schedule.outward),
      total,
      next_cursor: next,
    }),
  });
  const one = {
    operationId: 'getSchedule',
    tags,
    summary: 'Get a schedule, with its task',
    params,
    gives: answers('the schedule', ref('Schedule')),
  };
  app.get<Named>(`${path}/:name`, reading(reads, one), (request, reply) => {
    const bodyOf = ({ schedules: [schedule] }: SchedulesPage): object => {
      if (schedule === undefined) throw new ConclaveError('NOT_FOUND', noSchedule(request.params.name));
      return shapes.schedule.outward(schedule);
    };
    return reads.show(
      { request, reply },
      { look: 'schedules', asked: { name: request.params.name }, bodyOf },
    );
  });
}

export function addSetSchedule(
  app: FastifyInstance,
  { reads, writes, freshKey, largeBodies }: Backend,
): void {
  const body = {
    ...shapes.scheduleInput.schema,
    required: ['task'],
    examples: [{ cron: '30 2 * * *', timezone: 'Europe/Berlin', task: { task_type: 'backup' } }],
  };
  app.put<Named>(
    `${path}/:name`,
    {
      ...largeBodies.route,
      ...writing('operate', {
        operationId: 'setSchedule',
        tags,
        summary: 'Create or replace a schedule, with cron or every_ms; repeating it changes nothing',
        params,
        body,
        response: {
          200: answers('the schedule, with its next five ticks', written('Schedule', 'name')),
          ...problems(409),
        },
      }),
    },
    async (request, reply) => {
      const definition = shapes.scheduleInput.inward(request.body) as Omit<ScheduleMessage, 'name'>;
      const message = { ...definition, name: request.params.name, key: freshKey() };
      const { schedule } = await writes.write({ request, reply }, 'schedule', message, (field) =>
        fieldPath(shapes.scheduleInput, field),
      );
      // A retry of this request can arrive after somebody else has removed the schedule.
      if (schedule === null) throw new ConclaveError('CONFLICT', removedSince(message.name));
      return reads.answer(reply, shapes.schedule.outward(schedule));
    },
  );
}

export function addUnschedule(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  app.delete<Named>(
    `${path}/:name`,
    writing('operate', {
      operationId: 'removeSchedule',
      tags,
      summary: 'Remove a schedule, if it exists; its tasks continue',
      params,
      response: {
        200: answers('the schedule does not exist', exactly({ name, as_of: asOf })),
        ...problems(409),
      },
    }),
    async (request, reply) => {
      await writes.write({ request, reply }, 'unschedule', {
        name: request.params.name,
        remove: true,
        key: freshKey(),
      });
      return reads.answer(reply, { name: request.params.name });
    },
  );
}

export function addScheduleRun(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  const reason = {
    ...(RunScheduleSchema.properties.reason as object as JsonSchema),
    description: 'recorded in the ledger',
  };
  const force = RunScheduleSchema.properties.force as object as JsonSchema;
  const submitted = exactly({ task_id: { type: 'string', description: 'id of the task' }, as_of: asOf });
  app.post<Named & { Body?: { readonly reason?: string; readonly force?: boolean } | null }>(
    `${path}/:name/run`,
    writing('operate', {
      operationId: 'runSchedule',
      tags,
      summary: "Submit a schedule's task now; no tick moves",
      params,
      body: {
        anyOf: [someOf({ reason, force }), { type: 'null' }],
        examples: [{ reason: 'the last run failed' }],
      },
      response: { 200: answers('the task is stored', submitted), ...problems(404, 409) },
    }),
    async (request, reply) => {
      const message = { ...request.body, name: request.params.name, key: freshKey() };
      const { id } = await writes.write({ request, reply }, 'runSchedule', message);
      return reads.answer(reply, { task_id: id });
    },
  );
}
