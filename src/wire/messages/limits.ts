/** Schemas of the requests and views of limits. `src/runtime/reads/views/limit-views.ts` fills the views. */
import { AMOUNT_MAX, SCOPE_PATTERN } from '../../domain/limits/scope-names.ts';
import { key, LONGEST_MS, reason } from './fields.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed, Count, described, Flag, Nullable, Text, Time, words, type Shown } from '../views/views.ts';

/** Maximum number of groups that the view of a limit lists. */
export const GROUPS_SHOWN = 10;

const Amount = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 1, maximum: AMOUNT_MAX, description }));

export const LimitSchema = Closed({
  name: Type.String({
    pattern: SCOPE_PATTERN,
    description:
      'type:NAME, capability:NAME, a group such as tenant:acme, tenant:* for each such group, or *',
  }),
  running: Amount('at most this many handlers run at once'),
  starts: Amount('at most this many attempts start in any window; a task counts with its cost'),
  perMs: Type.Optional(
    Type.Integer({ minimum: 1, maximum: LONGEST_MS, description: 'length of the sliding window' }),
  ),
  counts: Type.Optional(
    words(['cost', 'tasks'], 'with tasks, each start counts as one, whatever its cost; default cost'),
  ),
  remove: Type.Optional(Type.Literal(true, described('removes the limit'))),
  reason,
  key,
});
export type LimitMessage = Static<typeof LimitSchema>;

const useFields = {
  active: Count('handlers that run now, including those that outlived their attempt'),
  started: Count('cost started in the current window; 0 without a rate'),
  waiting: Count('pending tasks'),
  isFull: Flag(
    'the limit has no capacity for the oldest pending task; if none is pending, a task of cost 1 is assumed',
  ),
  roomAt: Nullable(
    Type.Number(),
    'when a full rate limit will have capacity again; null if it is not full or never will have',
  ),
};

const GroupUseSchema = Closed({ name: Text('the group'), ...useFields });

export const LimitViewSchema = Closed({
  name: Text('what it limits: type:NAME, capability:NAME, a group, KIND:* or *'),
  running: Nullable(Type.Integer(), 'maximum handlers at once; null if it has none'),
  starts: Nullable(Type.Integer(), 'maximum cost started in any window; null if it has no rate'),
  perMs: Nullable(Type.Integer(), 'length of the window; null if it has no rate'),
  counts: Type.Optional(words(['tasks'], 'present if each start counts as one, whatever its cost')),
  since: Time('when it was last changed'),
  by: Nullable(Type.String(), 'who changed it; null if unknown'),
  reason: Nullable(Type.String(), 'why; null if not stated'),
  ...useFields,
  held: Count('pending tasks that the limit delays'),
  groups: Nullable(
    Closed({
      total: Count('groups with a running or pending task, or a start in the window'),
      full: Count('those of them that are full'),
      top: Type.Array(GroupUseSchema, described(`up to ${GROUPS_SHOWN}: full ones first, then by backlog`)),
    }),
    'the groups of a KIND:* limit, or null; such a limit sums their counts, is full if any group is, and has their earliest `roomAt`',
  ),
});
export type LimitView = Shown<typeof LimitViewSchema>;
export type GroupUse = Shown<typeof GroupUseSchema>;

export const LimitsViewSchema = Closed({
  limits: Type.Array(LimitViewSchema, described('all limits, oldest first')),
  pauses: Type.Array(
    Closed({ name: Text('name of the pause'), waiting: Count('pending tasks that it holds') }),
    described('the backlog behind each pause; the status has the other details'),
  ),
});
export type LimitsView = Shown<typeof LimitsViewSchema>;
