/** `defineSource`. Clients load this file too, so the code that runs a source comes from the agent, through the handler's context. */
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { isStreamName } from '../../domain/base/source.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import { isTypeName, nameProblem } from '../../lib/parse/name.ts';
import { isSubjectFilter, withoutCovered } from '../../lib/subject-filter.ts';
import { announcedSourceOf } from '../../wire/companion-types.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { callback, positiveNumber } from '../options/option-values.ts';
import { listItem, withCode } from '../tasks/handler-version.ts';
import type { Handler } from '../tasks/handler.ts';
import type { SourceDefinition, SourceHandleOptions, SourceOptions, SourceType } from './types.ts';

/** The same symbol in every copy of this package. */
export const runSourceKey: unique symbol = Symbol.for('conclave.runSource');

export interface RunsSource {
  readonly [runSourceKey]?: (definition: SourceDefinition) => Promise<void>;
}

/**
 * Defines a source, which turns each message of a JetStream stream into tasks and messages, once and in the stream's order. It runs on one
 * of the agents that have its handler. Throws `INVALID`.
 *
 * ```ts
 * const readings = defineSource('readings', {
 *   stream: 'DEVICES',
 *   route: ({ subject, json }) => [{ to: { type: device, name: subject }, message: { type: 'add', argument: json() } }],
 * });
 * await joinFleet({ id: 'ada', tasks: [readings.handle()] });
 * ```
 */
export function defineSource(name: string, options: SourceOptions): SourceType {
  checkDefinition(name, options);
  const { stream, from = 'first', version = FIRST_VERSION, gaps, route } = options;
  const subjects = withoutCovered(options.subjects);
  const source = {
    ...announcedSourceOf(name, stream),
    code: { version, subjects: subjects.length === 0 ? ['>'] : subjects },
  };
  return {
    name,
    handle: (way = {}) => {
      checkNames<SourceHandleOptions>(way, { connection: openConnection, jetstreamDomain: token });
      const handler = handlerOf({ ...source, ...way, subjects, from, gaps, route });
      const companions = { [source.refusedType]: withCode(handler, { version: FIRST_VERSION, source }) };
      return listItem(name, withCode(handler, { version, source, companions }), version);
    },
  };
}

function handlerOf(definition: SourceDefinition): Handler {
  return (_task, context) => {
    const run = (context as RunsSource)[runSourceKey];
    if (run !== undefined) return run(definition);
    throw new ConclaveError(
      'INVALID',
      `source ${definition.name} runs only on an agent whose tasks have the result of its handle()`,
    );
  };
}

function checkDefinition(name: unknown, options: Partial<SourceOptions>): void {
  if (typeof name !== 'string' || !isTypeName(name)) throw invalidField('name', nameProblem('type'));
  checkNames<SourceOptions>(options, {
    stream: token,
    subjects: (list: unknown) =>
      Array.isArray(list) && list.length > 0 && list.every(isSubjectFilter)
        ? null
        : "must be a list of one or more subjects, such as ['orders.*']",
    from: (from: unknown) => (from === 'first' || from === 'new' ? null : "must be 'first' or 'new'"),
    gaps: (gaps: unknown) => (gaps === 'stop' || gaps === 'skip' ? null : "must be 'stop' or 'skip'"),
    version: positiveNumber,
    route: callback,
  });
  for (const field of ['stream', 'route'] as const)
    if (options[field] === undefined) throw invalidField(field, 'is required');
}

function token(name: unknown): string | null {
  return isStreamName(name)
    ? null
    : 'must be a name of 1 to 255 characters, without spaces, dots, wildcards or slashes';
}

function openConnection(given: unknown): string | null {
  return isRecord(given) && typeof given['subscribe'] === 'function' && typeof given['status'] === 'function'
    ? null
    : 'must be a NATS connection, as from `await connect()`';
}
