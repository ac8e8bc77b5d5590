/** A fleet of one slot whose workflows keep each kind of data in the value stream, and the means to damage it. */
import type { TaskId } from '../../../src/domain/base/ids.ts';
import type { Reference } from '../../../src/domain/base/stored-value.ts';
import { largeValuesOf } from '../../../src/domain/values/task-values.ts';
import type { Handler } from '../../../src/index.ts';
import type { Flaw } from '../../../src/runtime/values/records.ts';
import { SECOND, textOf, valueFleet } from './value-fleet.ts';

/** The sizes of the payload and of each step's result that put a workflow's data into this form. */
const shapes = {
  'a core': { payload: 1_000, steps: [] },
  'a saved segment': { payload: 10, steps: Array.from({ length: 12 }, () => 6_000) },
  'a large payload': { payload: 40_000, steps: [] },
  'a large saved value': { payload: 10, steps: [40_000] },
} satisfies Record<string, { payload: number; steps: number[] }>;

type Kind = keyof typeof shapes;
export const kinds = Object.keys(shapes) as Kind[];
export const flaws: Flaw[] = ['is missing', 'does not match its digest'];

/** Returns whether it has all of its data after the wait. */
const keep: Handler = async ({ payload }, { step, receive }) => {
  const { kind, salt, text } = payload as { kind: Kind; salt: string; text: string };
  let isWhole = text === textOf(shapes[kind].payload, salt);
  for (const [i, bytes] of shapes[kind].steps.entries())
    isWhole &&= (await step(`s${i}`, () => textOf(bytes, salt + i))) === textOf(bytes, salt + i);
  await receive('go');
  return isWhole;
};

export async function damagedFleet({ settings, tasks, ...options }: Parameters<typeof valueFleet>[0] = {}) {
  const simulation = await valueFleet({
    slots: 1,
    tasks: { keep, ...tasks },
    settings: { formatDelayMs: 1, cacheBytesMax: 1, coldAfterMs: SECOND, warmBytes: 1, ...settings },
    ...options,
  });
  const { fleet, pass, state, shelf, checks } = simulation;
  /** A cold workflow that has no retry and little time. No other task shares its messages. */
  const waiting = async (kind: Kind, salt: string, more: object = {}) => {
    const payload = { kind, salt, text: textOf(shapes[kind].payload, salt) };
    const task = await fleet.submit({ type: 'keep', payload, maxRetries: 0, runTimeoutMs: SECOND, ...more });
    await pass(3 * SECOND);
    return task;
  };
  const partOf = (id: string, kind: Kind): Reference => {
    const task = state.tasks.get(id as TaskId)!;
    if (kind.includes('large')) return state.values.get(largeValuesOf(task)[0]!.hash)!.records[0]!;
    return task.segments!.find((each) => each.kind === (kind === 'a core' ? 'core' : 'saved'))!.parts[0]!;
  };
  /** The stream's range stays as it is, as when nats-server cannot load a message. */
  const damage = ({ id }: { readonly id: string }, kind: Kind, flaw: Flaw) => {
    const { sequence, offset, length } = partOf(id, kind);
    const { messages } = shelf.contents!;
    const original = messages.get(sequence)!;
    let isRepaired = false;
    const read = shelf.read.bind(shelf);
    checks.isDamaged = true;
    if (flaw === 'is missing')
      shelf.read = (wanted) =>
        wanted.sequence === sequence && !isRepaired ? { kind: 'missing' } : read(wanted);
    else messages.set(sequence, Uint8Array.from(original).fill(0, offset, offset + length));
    const repair = (): void => {
      isRepaired = true;
      messages.set(sequence, original);
    };
    return { sequence, repair };
  };
  return { ...simulation, waiting, damage };
}
