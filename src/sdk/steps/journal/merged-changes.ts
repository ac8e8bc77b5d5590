/** Merges the changes that share one report. Each field of `Changes` has a rule, so a new field does not compile without one. */
import type { Changes } from '../../../wire/messages/workflows.ts';

type Fields = Required<Changes>;
/** A rule gets the values of the changes that have its field, oldest first. */
type Rules = {
  readonly [Field in keyof Fields]: (given: readonly Fields[Field][]) => Fields[Field] | undefined;
};

const rules: Rules = {
  values: latestByName,
  read: joined,
  shown: latest,
  cancel: joined,
  children: joined,
  stop: joined,
  votes: joined,
  starts: joined,
  sends: joined,
  source: latest,
  cancelReminders: joined,
  awaits: latest,
  cancelTask: latest,
  forcesCancel: latest,
  sentMany: joined,
  answers: joined,
  accepted: joined,
  refused: joined,
  call: latest,
  endsCall: latest,
  isActor: latest,
  successor: latest,
  cleanupMs: latest,
  isCancelSeen: latest,
  keepsFailures: latest,
  freesSlot: latest,
  tags: joined,
  note: latest,
  waits: latest,
  unlistedWaits: latest,
  states: latest,
  index: latest,
  moves: joined,
  publishes: latest,
  calls: joined,
  emitted: joined,
  chart: latest,
};

export function merged(items: readonly Changes[]): Changes {
  if (items.length <= 1) return items[0] ?? {};
  const all = Object.assign({}, ...items) as Changes;
  for (const field of Object.keys(all) as (keyof Fields)[])
    Object.assign(all, { [field]: mergedField(items, field) });
  return all;
}

function mergedField<Field extends keyof Fields>(
  items: readonly Partial<Fields>[],
  field: Field,
): Fields[Field] | undefined {
  const given = items
    .map((each): Fields[Field] | undefined => each[field])
    .filter((each) => each !== undefined);
  return given.length === 0 ? undefined : rules[field](given);
}

function joined<Item>(lists: readonly (readonly Item[])[]): Item[] {
  return lists.flatMap((list) => list);
}

/** A value replaces an earlier one of its name. */
function latestByName(lists: readonly Fields['values'][]): Fields['values'] {
  return [...new Map(joined(lists).map((each) => [each.name, each])).values()];
}

function latest<Value>(values: readonly Value[]): Value | undefined {
  return values.at(-1);
}
