/** Writes one batch of the plans of what leaves the memory of tasks, and records what is still current. */
import { Abandoned, inLanes, type Coroutine } from '../../../coroutine.ts';
import type { Task } from '../../../domain/base/state.ts';
import { decideDepartures, type Plan, type WrittenPlan } from '../../../domain/cold/departures.ts';
import { capacityForUse } from '../../../domain/values/stream-capacity.ts';
import { PackWriter } from './packs.ts';
import { readSources, writeSegments } from './plan-segments.ts';
import type { StreamKeeper } from './stream-keeper.ts';

const BATCH_BYTES = 4_194_304;
/** Tasks whose older segments are read at once. */
const LANES = 8;

/** It takes plans until the batch is full. No task may have two, since they would use the same segment ids. Throws `Abandoned`. */
export function* writePlans(keeper: StreamKeeper, plans: Iterable<readonly [Task, Plan]>): Coroutine<void> {
  yield* keeper.writes.store({
    *write(writer, stream) {
      const { live, fill } = capacityForUse('segments', stream);
      const capacity = Math.min(live, fill, BATCH_BYTES);
      if (capacity <= 0) throw new Abandoned();
      const packs = new PackWriter(keeper.recordBytes);
      const written: WrittenPlan[] = [];
      function* batch(): Generator<readonly [Task, Plan]> {
        for (const each of plans) {
          yield each;
          if (packs.bytes >= capacity) return;
        }
      }
      yield* inLanes(batch(), LANES, function* ([task, wanted]) {
        const older = yield* readSources(task, wanted, (segment) => keeper.segments.read(stream.id, segment));
        written.push(writeSegments(wanted, older, packs));
      });
      yield* packs.write(writer);
      return written;
    },
    refer: (context, written) => decideDepartures(context, written, keeper.eventBytes),
  });
}
