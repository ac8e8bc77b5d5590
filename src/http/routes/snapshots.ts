/** A statechart's snapshots as server-sent events, from this server's replica and so at no cost to the leader. */
import { EventEmitter, once } from 'node:events';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { encodedSnapshot, type InstanceAddress } from '../../runtime/reads/index.ts';
import { decoded, withLargeState } from '../../sdk/client.ts';
import {
  InstancePollSchema,
  instanceView,
  isLast,
  type InstanceRecord,
} from '../../wire/messages/instances.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { snapshotFields } from '../access/task-views.ts';
import { visibleTo } from '../access/write-only.ts';
import type { Backend } from '../backend.ts';
import { NEW_TASK_WAIT_MS, SNAPSHOT_STREAMS_MAX } from '../requests/limits.ts';
import { eventOf, eventStream, streamerOf, type StreamOptions } from '../requests/server-sent-events.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems, ref } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { shapes, someOf } from '../schemas/schemas.ts';

interface SnapshotsRequest {
  readonly Params: { readonly task_id: string };
  readonly Querystring: { readonly task_type: string; readonly name: string };
  readonly Headers: { readonly 'last-event-id'?: string };
}

const { type, name } = InstancePollSchema.properties as object as Record<'type' | 'name', JsonSchema>;
/** The query parameters that address a task by its name. */
export const nameParameters = {
  task_type: { ...type, description: 'type of the task', examples: ['order'] },
  name: { ...name, description: 'name of the task', examples: ['order-17'] },
};
export const consistent = querySchemas.one.properties?.['consistent'] as JsonSchema;
const common = {
  tags: ['tasks'],
  description:
    'Server-sent events named `snapshot`, each with an Instance as JSON: the current one, and then every stored one. The last event is `end`, once the instance has completed or was cancelled, or `problem`. A stream that closes without either can be opened again on any server.',
  headers: {
    ...readHeaders,
    properties: {
      ...readHeaders.properties,
      'Last-Event-ID': {
        type: 'string',
        pattern: '^[0-9]{1,15}$',
        description: 'id of the last event that was read; the first snapshot is then no older',
      },
    },
  },
  response: { 200: eventStream('the snapshots', ref('Instance')), ...problems(404) },
};

export function addSnapshotRoutes(app: FastifyInstance, backend: Backend, options: StreamOptions): void {
  const { reads, queries } = backend;
  const stream = streamerOf(options, SNAPSHOT_STREAMS_MAX, 'streams of snapshots');
  const follow = (request: FastifyRequest, reply: FastifyReply, address: InstanceAddress): FastifyReply => {
    const stop = new AbortController();
    return stream({ request, reply }, snapshotEvents(backend, request, address, stop.signal), stop);
  };
  const prepare = async (request: FastifyRequest<SnapshotsRequest>): Promise<void> => {
    const seen = request.headers['last-event-id'] ?? '0';
    if (!/^\d{1,15}$/.test(seen)) throw invalidField('Last-Event-ID', 'must be the id of a snapshot');
    await reads.prepare(request, Number(seen));
  };
  const config = { isStream: true, taskToken: { shows: snapshotFields } } as const;
  const ofId = {
    ...common,
    operationId: 'getSnapshots',
    summary: 'Stream the snapshots of an instance of a statechart',
    params: byId('task_id'),
    querystring: someOf({ consistent }),
  };
  const preHandler = async (request: FastifyRequest<SnapshotsRequest>): Promise<void> => {
    await prepare(request);
    // A stream is usually opened right after the submit, which this replica may not have yet.
    await backend.until(
      request,
      NEW_TASK_WAIT_MS,
      () => queries.task(request.params.task_id, 0) ?? undefined,
    );
  };
  app.get<SnapshotsRequest>(
    '/coordination/tasks/:task_id/snapshots',
    { config, schema: ofId, preHandler },
    (request, reply) => {
      const { task_id: id } = request.params;
      if (queries.task(id, 0)?.id !== id) throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
      return follow(request, reply, { id });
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
      }),
      required: ['task_type', 'name'],
    },
  };
  app.get<SnapshotsRequest>(
    '/coordination/tasks/snapshots',
    { config, schema: ofName, preHandler: prepare },
    (request, reply) => follow(request, reply, { type: request.query.task_type, name: request.query.name }),
  );
}

/** Takes one snapshot at a time from the shared log, so a slow client holds no memory. */
async function* snapshotEvents(
  { instances, values, largeBodies, queries }: Backend,
  request: FastifyRequest,
  address: InstanceAddress,
  signal: AbortSignal,
): AsyncGenerator<string | Buffer> {
  const changes = new EventEmitter();
  const watch = instances.watch(address, () => changes.emit('change'));
  try {
    for (let position: number | null = null; ;) {
      signal.throwIfAborted();
      const unseen = watch.after(position, 0);
      const [snapshot] = unseen.snapshots;
      position = unseen.position;
      if (snapshot === undefined) {
        await once(changes, 'change', { signal });
        continue;
      }
      const shown = encodedSnapshot(
        'columns',
        await queries.cold.completed(() => queries.instance(snapshot)),
      );
      const bytes = (shown.largeState?.bytes ?? 0) + (shown.largeResult?.bytes ?? 0);
      if (bytes === 0) yield* eventsFor(request, shown);
      else {
        // What a subscriber sees depends only on whether it has a task token, and on that token's grant for the context.
        const key = JSON.stringify([shown, request.taskToken && [request.taskToken.grants.context]]);
        yield* largeBodies.share({ key, bytes, signal }, async () => {
          const whole = await withLargeState(values, shown).catch(unlessReplaced);
          return whole === null ? null : Buffer.from(eventsFor(request, whole).join(''));
        });
      }
      if (!isLast(snapshot)) continue;
      yield eventOf('end', { kind: 'end', status: snapshot.status });
      return;
    }
  } finally {
    watch.close();
  }
}

/** None if the instance has no state yet. */
function eventsFor(request: FastifyRequest, snapshot: InstanceRecord): string[] {
  const view = instanceView(decoded(snapshot));
  return view === null
    ? []
    : [eventOf('snapshot', visibleTo(request, shapes.instance.outward(view)), view.sequence)];
}

/** A later snapshot follows one whose large state can no longer be read. */
function unlessReplaced(error: unknown): null {
  if (error instanceof ConclaveError && error.code === 'CONFLICT') return null;
  throw error;
}
