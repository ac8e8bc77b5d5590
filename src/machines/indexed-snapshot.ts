/** What the functions of a machine's `index` get. */
import { matchesState, type AnyStateMachine } from 'xstate';
import { given } from '../domain/base/fields.ts';
import { codecFor } from '../values/codec.ts';
import type { CompiledChart } from './chart.ts';
import type { InstanceSnapshot } from './instance.ts';
import { tagsOf, type StoredMachine } from './stored.ts';
import type { StepSite } from './tree-model.ts';
import { opaqueReferences } from './versions.ts';

/** The stored state of an instance, with a copy of its context. */
export type IndexedSnapshot<Machine extends AnyStateMachine = AnyStateMachine> = Pick<
  InstanceSnapshot<Machine>,
  'value' | 'context' | 'matches' | 'hasTag'
>;

export function indexedSnapshot(
  chart: CompiledChart,
  { snapshot }: StoredMachine,
  log: StepSite['log'],
): IndexedSnapshot {
  const { value, context, marks } = snapshot;
  return {
    value,
    context: codecFor('machine', 'state').read(
      { value: context, ...given({ marks }) },
      'context',
      opaqueReferences(chart, { log }),
    ),
    matches: (wanted) => matchesState(wanted, value),
    hasTag: (tag: string) => tagsOf(chart, value).includes(tag),
  };
}
