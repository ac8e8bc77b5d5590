/** `defineSource`. Clients load this file too, so the code that runs a source comes from the agent, through the handler's context. */
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import { withoutCovered } from '../../lib/subject-filter.ts';
import { announcedSourceOf } from '../../wire/companion-types.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { Handler } from '../tasks/handler.ts';
import type { SourceDefinition, SourceHandleOptions, SourceOptions, SourceType } from './types.ts';
import { listItem } from '../definition/binding.ts';
import { accessOf } from '../definition/context.ts';
import { newDefinition } from '../definition/definition.ts';
import { definitionKey } from '../definition/keys.ts';
import { optionsOf, streamName } from '../definition/options.ts';
import { bind } from '../definition/run-attempt.ts';

/**
 * Defines a source, which turns each message of a JetStream stream into tasks and messages, once and in the stream's order. It runs on one
 * of the agents that have its handler. Throws `INVALID`.
 *
 * ```ts
 * const uploads = defineSource('uploads', {
 *   stream: 'UPLOADS',
 *   route: ({ text }) => ({ task: scan.task({ path: text() }) }),
 * });
 * ```
 */
export function defineSource(name: string, options: SourceOptions): SourceType {
  const {
    stream,
    from = 'first',
    version = FIRST_VERSION,
    gaps,
    route,
  } = optionsOf<'source', SourceOptions>('source', name, options);
  for (const field of ['stream', 'route'] as const)
    if ((options as Partial<SourceOptions>)[field] === undefined) throw invalidField(field, 'is required');
  const subjects = withoutCovered(options.subjects);
  const source = {
    ...announcedSourceOf(name, stream),
    code: { version, subjects: subjects.length === 0 ? ['>'] : subjects },
  };
  const definition = newDefinition('source', name, { version, source });
  const handle: SourceType['handle'] = (way = {}) => {
    checkNames<SourceHandleOptions>(way, { connection: openConnection, jetstreamDomain: streamName });
    const handler = handlerOf({ ...source, ...way, subjects, from, gaps, route });
    const companions = [bind(newDefinition('task', source.refusedType, { source }), handler)];
    return listItem(bind(definition, handler, { companions }));
  };
  return Object.assign(definition, { name, handle, [definitionKey]: definition });
}

function handlerOf(definition: SourceDefinition): Handler {
  return (_task, context) => {
    const run = accessOf(context).steps?.runSource;
    if (run !== undefined) return run(definition as never);
    throw new ConclaveError(
      'INVALID',
      `source ${definition.name} runs only on an agent whose tasks have the result of its handle()`,
    );
  };
}

function openConnection(given: unknown): string | null {
  return isRecord(given) && typeof given['subscribe'] === 'function' && typeof given['status'] === 'function'
    ? null
    : 'must be a NATS connection, as from `await connect()`';
}
