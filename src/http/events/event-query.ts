/** Parses the event stream's query string: start position and filters. The error names every invalid field. */
import { invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import { eventKinds, unknownKind } from '../../wire/views/event-kinds.ts';
import { unknownText } from '../../wire/validation/unknown-name.ts';
import type { Position } from './event-log.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { isPersonName, isTypeName, nameProblem, normalizePerson } from '../../lib/parse/name.ts';

/** The event fields that filters match on. */
export interface Filtered {
  readonly kind: string;
  readonly type: string | null;
  readonly agent: string | null;
}

export interface EventQuery {
  /** Null starts at the current end of the ledger. */
  readonly since: Position | null;
  readonly matches: (event: Filtered) => boolean;
}

/** Limit on the values of one parameter, whether repeated or comma-separated. */
const VALUES_MAX = 64;
/** Committed event kinds plus the uncommitted election events: see docs/reference/events.md. */
const publishedKinds = [...eventKinds, 'election.started', 'election.failed'];
const parameters = ['since', 'kind', 'type', 'agent'] as const;

const anyOf = (description: string): JsonSchema => ({
  type: 'array',
  items: { type: 'string' },
  description: `${description}; repeat the parameter to match any of several`,
});
export const eventQuerySchema: JsonSchema = {
  type: 'object',
  properties: {
    since: {
      type: 'string',
      description: 'start after this sequence or event id; default: only new events',
    },
    kind: anyOf('events of this kind, like task.completed, or task.*'),
    type: anyOf('limits task events to this task type'),
    agent: anyOf('events about this agent'),
  },
};

/**
 * `since` is a sequence (start after that entry) or an event id, `sequence.index`. `kind` is an exact kind or a family such as
 * `task.*`. `type` filters task events only, and lets all other events through. `agent` selects events about an agent. A
 * filter may be repeated or comma-separated, and then matches any of its values. Throws `INVALID`.
 */
export function eventQueryOf(query: Readonly<Record<string, unknown>>): EventQuery {
  const fields: FieldProblem[] = [];
  for (const name of Object.keys(query)) {
    if (!parameters.some((each) => each === name))
      fields.push({ field: name, message: unknownText(name, parameters) });
  }
  const listed = (name: string, isGood: (value: string) => boolean, allowed: string): string[] => {
    const values = valuesOf(query[name]);
    if (values.length > VALUES_MAX)
      fields.push({ field: name, message: `must be at most ${VALUES_MAX} values` });
    if (!values.every(isGood)) fields.push({ field: name, message: allowed });
    return values;
  };
  const since = listed('since', isPosition, 'must be a sequence like 12, or an id like 12.3');
  if (since.length > 1) fields.push({ field: 'since', message: 'must be given once' });
  const kinds = listed('kind', isKind, 'must be like task.completed or task.*');
  for (const kind of kinds) {
    const problem = isKind(kind) ? unknownKind(kind, publishedKinds) : null;
    if (problem !== null) fields.push({ field: 'kind', message: problem });
  }
  const types = listed('type', isTypeName, nameProblem('type'));
  const agents = listed('agent', isPersonName, nameProblem('person')).map(normalizePerson);
  if (fields.length > 0) throw invalidFields(fields);
  return {
    since: since[0] === undefined ? null : positionOf(since[0]),
    matches: filterOf({ kinds, types, agents }),
  };
}

function valuesOf(given: unknown): string[] {
  if (given === undefined) return [];
  return (Array.isArray(given) ? given : [given]).flatMap((each) => String(each).split(','));
}

const isPosition = (text: string): boolean => /^\d{1,15}(\.\d{1,9})?$/.test(text);
const isKind = (text: string): boolean => /^[A-Za-z]{1,63}\.([A-Za-z]{1,63}|\*)$/.test(text);

function positionOf(text: string): Position {
  const [sequence, index] = text.split('.');
  return { sequence: Number(sequence), index: index === undefined ? Infinity : Number(index) };
}

function filterOf(wanted: {
  readonly kinds: readonly string[];
  readonly types: readonly string[];
  readonly agents: readonly string[];
}): EventQuery['matches'] {
  const kinds = new Set(wanted.kinds.filter((kind) => !kind.endsWith('.*')));
  const families = wanted.kinds.filter((kind) => kind.endsWith('.*')).map((kind) => kind.slice(0, -1));
  const [types, agents] = [new Set(wanted.types), new Set(wanted.agents)];
  const isOfKind = (kind: string): boolean =>
    wanted.kinds.length === 0 || kinds.has(kind) || families.some((family) => kind.startsWith(family));
  return ({ kind, type, agent }) =>
    isOfKind(kind) &&
    (types.size === 0 || !kind.startsWith('task.') || (type !== null && types.has(type))) &&
    (agents.size === 0 || (agent !== null && agents.has(agent)));
}
