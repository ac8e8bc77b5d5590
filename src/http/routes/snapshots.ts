/** The snapshots of an instance, and the events of an actor, as server-sent events. They come from this server's replica, at no cost to the leader. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { nameKeyOf } from '../../domain/workflows/names.ts';
import { EVENT_ID_PROBLEM, isEventId, positionOf } from '../../lib/event-ids.ts';
import { isKnownPosition } from '../../runtime/reads/index.ts';
import { InstancePollSchema } from '../../wire/messages/instances.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { checkGrant } from '../access/task-access.ts';
import { OpenCounts } from '../access/task-limits.ts';
import { snapshotFields } from '../access/task-views.ts';
import { untilTaskFound, type Backend } from '../backend.ts';
import { InstanceStreams, type Reader } from '../live/instance-streams.ts';
import { SNAPSHOT_STREAMS_MAX } from '../requests/limits.ts';
import { eventStream, streamerOf, type StreamerOptions } from '../requests/server-sent-events.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems, ref } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { someOf } from '../schemas/schemas.ts';
import { addActorEvents } from './actor-events.ts';

interface SnapshotsRequest {
  readonly Params: { readonly task_id: string };
  readonly Querystring: {
    readonly task_type: string;
    readonly name: string;
    readonly events?: boolean;
    readonly changes?: boolean;
    readonly follow?: 'name';
  };
  readonly Headers: { readonly 'last-event-id'?: string };
}

const { type, name } = InstancePollSchema.properties as object as Record<'type' | 'name', JsonSchema>;
/** The query parameters that address a task by its name. */
export const nameParameters = {
  task_type: { ...type, description: 'type of the task', examples: ['order'] },
  name: { ...name, description: 'name of the task', examples: ['order-17'] },
};
export const consistent = querySchemas.one.properties?.['consistent'] as JsonSchema;
const changes: JsonSchema = {
  type: 'boolean',
  description:
    'lets the server send any snapshot but the first as an event `change`. In place of `context`, that event has an `edit` of the JSON text of the previous context. Without an `edit`, the context is unchanged',
};
const common = {
  tags: ['tasks'],
  description:
    'Server-sent events named `snapshot`, each with an Instance as JSON: the current one, and then every stored one. `restored` says that a restore has discarded earlier snapshots. The last event is `end`, once the instance has completed or was cancelled, or `problem`. A stream that closes without either can be opened again on any server.',
  headers: {
    ...readHeaders,
    properties: {
      ...readHeaders.properties,
      'Last-Event-ID': {
        type: 'string',
        pattern: '^[0-9]{1,15}(-[0-9]{1,15})?$',
        description:
          'id of the last event that was read. The first snapshot is then at least as recent. With `events`, the emitted events resume after it',
      },
    },
  },
  response: { 200: eventStream('the snapshots', ref('Instance')), ...problems(404) },
};

export function addSnapshotRoutes(app: FastifyInstance, backend: Backend, options: StreamerOptions): void {
  const { reads, queries } = backend;
  const stream = streamerOf(options, SNAPSHOT_STREAMS_MAX, 'streams of snapshots');
  const streams = new InstanceStreams(backend);
  const listeners = new OpenCounts();
  addActorEvents(app, backend, listeners);
  const follow = (
    request: FastifyRequest<SnapshotsRequest>,
    reply: FastifyReply,
    textsFor: (reader: Reader) => AsyncIterable<string | Buffer>,
  ): FastifyReply => {
    const stop = new AbortController();
    const reader = {
      request,
      signal: stop.signal,
      isOutdated: outdated.has(request),
      wantsChanges: request.query.changes === true,
    };
    return stream({ request, reply }, textsFor(reader), stop);
  };
  /** The requests whose clients have a snapshot that a restore has discarded. */
  const outdated = new WeakSet<FastifyRequest>();
  const prepare = async (request: FastifyRequest<SnapshotsRequest>): Promise<void> => {
    const least =
      request.query.events === true ? await sequenceForEvents(backend, request) : sequenceOfSnapshot(request);
    if (await reads.resume(request, least)) outdated.add(request);
  };
  const config = { isStream: true, taskToken: { shows: snapshotFields, query: ['changes'] } } as const;
  const ofId = {
    ...common,
    operationId: 'getSnapshots',
    summary: 'Stream the snapshots of an instance of a statechart',
    params: byId('task_id'),
    querystring: someOf({ consistent, changes }),
  };
  const preHandler = async (request: FastifyRequest<SnapshotsRequest>): Promise<void> => {
    await prepare(request);
    // A stream is usually opened right after the submit, which this replica may not have yet.
    const { task_id: id } = request.params;
    const found = await untilTaskFound(backend, request, () => queries.cold.kept.orLatest(id)?.spec.id);
    if (found !== id) throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
  };
  app.get<SnapshotsRequest>(
    '/coordination/tasks/:task_id/snapshots',
    { config, schema: ofId, preHandler },
    (request, reply) => {
      const { task_id: id } = request.params;
      listeners.add(id, reply);
      return follow(request, reply, (reader) => streams.snapshots(reader, { id }));
    },
  );
  const ofName = {
    ...common,
    operationId: 'getSnapshotsByName',
    summary: 'Stream the snapshots of the instance that has a name, or will get it',
    querystring: {
      ...someOf({
        ...nameParameters,
        consistent,
        changes,
        follow: {
          type: 'string',
          enum: ['name'],
          description:
            'continues with the next task of the name, and has no `end`; `vacant` says that the name has no task with a state',
        },
        events: {
          type: 'boolean',
          description:
            'adds the events of an actor, as `start`, `emitted` and `missed`; the stream then continues with the next actor of the name, and has no `end`',
        },
      }),
      required: ['task_type', 'name'],
    },
  };
  app.get<SnapshotsRequest>(
    '/coordination/tasks/snapshots',
    {
      config: { ...config, taskToken: { ...config.taskToken, query: ['changes', 'follow', 'events'] } },
      schema: ofName,
      preHandler: prepare,
    },
    (request, reply) => {
      const address = { type: request.query.task_type, name: request.query.name };
      listeners.add(nameKeyOf(address.type, address.name), reply);
      const hasEvents = request.query.events === true;
      const hasVacancies = request.query.follow === 'name';
      const after = hasEvents ? request.headers['last-event-id'] : undefined;
      return follow(request, reply, (reader) =>
        hasEvents || hasVacancies
          ? streams.ofName(reader, address, { hasEvents, after, hasVacancies })
          : streams.snapshots(reader, address),
      );
    },
  );
}

function sequenceOfSnapshot(request: FastifyRequest<SnapshotsRequest>): number {
  const seen = request.headers['last-event-id'] ?? '0';
  if (!/^\d{1,15}$/.test(seen)) throw invalidField('Last-Event-ID', 'must be the id of a snapshot');
  return Number(seen);
}

/** This replica may lag. It must not take an earlier event for a new one, nor a later id for a sign that events were missed. */
async function sequenceForEvents(
  { writes, replica }: Backend,
  request: FastifyRequest<SnapshotsRequest>,
): Promise<number> {
  checkGrant(request, 'events');
  const after = request.headers['last-event-id'];
  if (after !== undefined && !isEventId(after)) throw invalidField('Last-Event-ID', EVENT_ID_PROBLEM);
  const key = nameKeyOf(request.query.task_type, request.query.name);
  const isKnown = after !== undefined && isKnownPosition(replica.state, key, positionOf(after));
  return isKnown ? 0 : writes.barrier(request);
}
