/** Parses the event stream's query string: start position and filters. The error names every invalid field. */
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { conditionsOf, meetsConditions, type WhereCondition } from '../../domain/tasks/where.ts';
import { parseJson } from '../../lib/parse/json.ts';
import { eventKinds, unknownKind } from '../../wire/views/event-kinds.ts';
import { unknownText } from '../../wire/validation/unknown-name.ts';
import type { Filtered, Position } from './event-log.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { isPersonName, isTypeName, nameProblem, normalizePerson } from '../../lib/parse/name.ts';

export interface EventQuery {
  /** Null starts at the current end of the ledger. */
  readonly since: Position | null;
  readonly matches: (event: Filtered) => boolean;
  /** The filter by indexed fields, as a list of tasks takes it. */
  readonly indexed: IndexFilter | null;
}

interface IndexFilter {
  readonly type: string;
  readonly where: Readonly<Record<string, unknown>>;
}

/** Limit on the values of one parameter, whether repeated or comma-separated. */
const VALUES_MAX = 64;
/** Committed event kinds plus the uncommitted election events: see docs/reference/events.md. */
const publishedKinds = [...eventKinds, 'election.started', 'election.failed'];
const parameters = ['since', 'kind', 'type', 'agent', 'name', 'where'] as const;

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
    name: anyOf('events about tasks of this name'),
    where: {
      type: 'string',
      description: 'transitions whose former or new index meets these conditions, as JSON; needs one type',
    },
  },
};

/**
 * `since` is a sequence (start after that entry) or an event id, `sequence.index`. `kind` is an exact kind or a family such as
 * `task.*`. `type` filters task events only, and lets all other events through. `agent` selects events about an agent. A
 * filter may be repeated or comma-separated, and then matches any of its values. A `name` may contain commas, so it is only
 * repeated. `now` is the ledger time from which a bound in `where` counts back. Throws `INVALID`.
 */
export function eventQueryOf(query: Readonly<Record<string, unknown>>, now: number): EventQuery {
  const fields: FieldProblem[] = [];
  for (const name of Object.keys(query)) {
    if (!parameters.some((each) => each === name))
      fields.push({ field: name, message: unknownText(name, parameters) });
  }
  const listed = (name: string, isGood: (value: string) => boolean, allowed: string): string[] => {
    const repeated = valuesOf(query[name]);
    const values = name === 'name' ? repeated : repeated.flatMap((each) => each.split(','));
    if (values.length > VALUES_MAX)
      fields.push({ field: name, message: `must be at most ${VALUES_MAX} values` });
    if (!values.every(isGood)) fields.push({ field: name, message: allowed });
    return values;
  };
  const since = listed('since', isPosition, 'must be a sequence like 12, or an id like 12.3');
  if (since.length > 1) fields.push({ field: 'since', message: 'must appear only once' });
  const kinds = listed('kind', isKind, 'must be like task.completed or task.*');
  for (const kind of kinds) {
    const problem = isKind(kind) ? unknownKind(kind, publishedKinds) : null;
    if (problem !== null) fields.push({ field: 'kind', message: problem });
  }
  const types = listed('type', isTypeName, nameProblem('type'));
  const agents = listed('agent', isPersonName, nameProblem('person')).map(normalizePerson);
  const names = listed('name', isName, `must have 1 to ${NAME_LENGTH_MAX} characters`);
  if (fields.length > 0) throw invalidFields(fields);
  const indexed = indexFilterOf(valuesOf(query['where']), types);
  const conditions = indexed && conditionsOf(indexed.where, now);
  return {
    since: since[0] === undefined ? null : positionOf(since[0]),
    matches: filterOf({ kinds, types, agents, names, conditions }),
    indexed,
  };
}

function indexFilterOf(
  [text, second]: readonly string[],
  [type, other]: readonly string[],
): IndexFilter | null {
  if (text === undefined) return null;
  if (second !== undefined) throw invalidField('where', 'must appear only once');
  if (type === undefined || other !== undefined) throw invalidField('where', 'needs exactly one type');
  const where = parsedOrThrow('where', parseJson(text));
  if (!isRecord(where)) throw invalidField('where', 'must be a JSON object, such as {"site":"north"}');
  return { type, where };
}

function valuesOf(given: unknown): string[] {
  if (given === undefined) return [];
  return (Array.isArray(given) ? given : [given]).map(String);
}

const isPosition = (text: string): boolean => /^\d{1,15}(\.\d{1,9})?$/.test(text);
const isName = (text: string): boolean => text !== '' && text.length <= NAME_LENGTH_MAX;
const isKind = (text: string): boolean => /^[A-Za-z]{1,63}\.([A-Za-z]{1,63}|\*)$/.test(text);

function positionOf(text: string): Position {
  const [sequence, index] = text.split('.');
  return { sequence: Number(sequence), index: index === undefined ? Infinity : Number(index) };
}

function filterOf(wanted: {
  readonly kinds: readonly string[];
  readonly types: readonly string[];
  readonly agents: readonly string[];
  readonly names: readonly string[];
  readonly conditions: readonly WhereCondition[] | null;
}): EventQuery['matches'] {
  const kinds = new Set(wanted.kinds.filter((kind) => !kind.endsWith('.*')));
  const families = wanted.kinds.filter((kind) => kind.endsWith('.*')).map((kind) => kind.slice(0, -1));
  const [types, agents, names] = [new Set(wanted.types), new Set(wanted.agents), new Set(wanted.names)];
  const { conditions } = wanted;
  const isOfKind = (kind: string): boolean =>
    wanted.kinds.length === 0 || kinds.has(kind) || families.some((family) => kind.startsWith(family));
  return ({ kind, type, agent, name, indexes }) =>
    isOfKind(kind) &&
    (types.size === 0 || !kind.startsWith('task.') || (type !== null && types.has(type))) &&
    (agents.size === 0 || (agent !== null && agents.has(agent))) &&
    (names.size === 0 || (name !== undefined && names.has(name))) &&
    (conditions === null ||
      indexes?.some((each) => each !== null && meetsConditions(each, conditions)) === true);
}
