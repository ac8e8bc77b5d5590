/** An announced type as people read it, in the command and in the console. */
import { fullDuration } from '../../lib/duration.ts';
import type { AnnouncedType, ValueSchema, TypeSchemas } from './announced-type.ts';

interface ListedDefinition extends Partial<Omit<AnnouncedType, 'defaults'>> {
  readonly defaults?: object | 'computed';
  readonly versions?: readonly number[];
  readonly agents?: readonly string[];
  readonly agentCount?: number;
}

/** A name and its lines. Only the defaults are listed even if there are none. */
export function definitionFacts(type: ListedDefinition): (readonly [string, readonly string[]])[] {
  const { kind = '', versions = [], agents = [], agentCount = 0, methods } = type;
  const more = agentCount > agents.length ? ` and ${agentCount - agents.length} more` : '';
  const defaults = defaultsLines(type.defaults);
  const facts = {
    kind: kind === 'handler' ? 'handler (a bare function)' : kind,
    versions: versions.join(', '),
    agents: agentCount === 0 ? 'none in service' : agents.join(', ') + more,
    defaults: defaults.length === 0 ? 'none' : defaults,
    approval: type.hasApproval && 'declared',
    'failure hook': type.hasFailureHook && 'declared',
    cleanup: type.cleanupMs === undefined ? undefined : `up to ${fullDuration(type.cleanupMs)}`,
    methods: methods?.join(', '),
    index: type.index?.join(', '),
    schemas: type.areSchemasLeftOut && 'left out, since they exceed a size limit',
  };
  return Object.entries(facts).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, [value].flat()] as const],
  );
}

/** One line for each option, under the name that it has in the view. */
export function defaultsLines(defaults: ListedDefinition['defaults'] = {}): string[] {
  if (defaults === 'computed') return ['computed from the payload'];
  return Object.entries(defaults).map(([name, value]) => {
    const isDuration = typeof value === 'number' && /(Ms|_ms)$/.test(name);
    return `${name}: ${isDuration ? fullDuration(value) : JSON.stringify(value)}`;
  });
}

/** Each schema with what it describes, such as `the payload` or `the argument of deposit`. */
export function namedSchemas(schemas: TypeSchemas = {}): (readonly [string, ValueSchema])[] {
  const { answers = {}, methods = {}, ...single } = schemas;
  return [
    ...Object.entries(single).map(([name, schema]) => [`the ${name}`, schema] as const),
    ...Object.entries(answers).map(([name, schema]) => [`the reply to ${name}`, schema] as const),
    ...Object.entries(methods).map(([name, schema]) => [`the argument of ${name}`, schema] as const),
  ];
}
