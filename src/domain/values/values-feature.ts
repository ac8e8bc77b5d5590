/** How the events of the value stream are applied and checked. */
import { assert } from '../../lib/assert.ts';
import type { Feature, InvariantCheck } from '../base/feature.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import {
  applyGivenUp,
  applyLoss,
  applyMove,
  applyStored,
  changeStream,
  lengthOf,
  lowestLive,
  streamOf,
} from './apply-values.ts';
import { otherHoldings } from './holders.ts';
import { largeValuesOf } from './task-values.ts';

export const valuesFeature: Feature<'values'> = {
  apply: {
    'values.opened': (state, { stream: id }) => {
      assert(state.valueStream === null, 'the value stream is opened twice');
      state.valueStream = { id, last: 0, sealed: 0, released: 0, releases: [] };
    },
    'value.stored': applyStored,
    'values.sealed': (state, { upTo }) => {
      const { sealed, last } = streamOf(state);
      assert(upTo > sealed, 'the seal moves back');
      changeStream(state, { sealed: upTo, last: Math.max(last, upTo) });
    },
    'values.moved': (state, { moves }) => {
      for (const move of moves) applyMove(state, move);
    },
    'values.released': (state, { upTo }) => {
      const { sealed, releases } = streamOf(state);
      assert(upTo <= sealed && upTo < lowestLive(state), 'messages that can be referred to are released');
      changeStream(state, { released: upTo, releases: [...releases, { upTo, at: state.at }] });
    },
    'values.purged': (state, { upTo }) => {
      changeStream(state, { releases: streamOf(state).releases.filter((each) => each.upTo > upTo) });
    },
    'values.lost': applyLoss,
    'values.givenUp': applyGivenUp,
  },
  checkState: (state, check) => {
    checkTable(state, check);
    for (const task of state.tasks.values()) checkHeld(state, task, check);
  },
  checkChanges: (state, check, { tasks }) => {
    checkTable(state, check);
    for (const id of tasks) checkHeld(state, state.tasks.get(id), check);
  },
};

function checkHeld({ values }: FleetState, task: Task | undefined, check: InvariantCheck): void {
  const id = task?.spec.id ?? '';
  for (const { hash } of largeValuesOf(task))
    check(values.get(hash)?.holders.has(id) === true, `task ${id} is no holder of its value ${hash}`);
}

function checkTable(state: FleetState, check: InvariantCheck): void {
  const { values, packs, valueStream, liveValueBytes, tasks } = state;
  const others = otherHoldings(state);
  for (const [holder, held] of others)
    for (const { hash } of held)
      check(values.get(hash)?.holders.has(holder) === true, `${holder} is no holder of its value ${hash}`);
  const { released = 0, sealed = 0, last = 0 } = valueStream ?? {};
  check(released <= sealed && sealed <= last, 'the value stream is released or sealed too far');
  let live = state.archiveBytes + state.coldBytes;
  for (const { liveBytes } of packs.values()) live += liveBytes;
  for (const { hash, bytes, records, holders } of values.values()) {
    live += lengthOf(records);
    check(records.length === 0 || lengthOf(records) === bytes, `value ${hash} is incomplete`);
    check(
      records.every(({ sequence }) => sequence > released && sequence <= last),
      `value ${hash} has a dangling reference`,
    );
    check(holders.size > 0, `nothing holds value ${hash}`);
    for (const id of holders)
      check(
        (others.get(id) ?? largeValuesOf(tasks.get(id as TaskId))).some((each) => each.hash === hash),
        `task ${id} does not have value ${hash}`,
      );
  }
  check(live === liveValueBytes, `liveValueBytes wrongly says ${liveValueBytes}`);
}
