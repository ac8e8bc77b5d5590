/**
 * A statechart after a past entry. The ledger says what a task, a proposal or a member was, and who led. Recorded transitions add
 * how it got there, as far as they reach.
 */
import { statePaths } from '../../../actors/table.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { NamedQueries } from '../../runtime/reads/index.ts';
import type { MachineView } from '../../wire/views/protocol-charts.ts';
import { machineThen } from './machines.ts';

type Wanted = Pick<MachineView, 'kind' | 'id'>;
type Moment = NamedQueries['chartMoment']['answer'];

const leadingStates = { election: 'leading', coordinator: 'term.leading' };
/** A process's clock and the ledger's are assumed to differ by less. */
const SKEW_MS = 30_000;

/** `now` is the chart today, or why there is none. Throws `NOT_FOUND` or that error if the state at that moment is unknown. */
export function machineAt(
  { kind, id }: Wanted,
  now: MachineView | ConclaveError,
  moment: Moment,
): MachineView {
  const moves = now instanceof ConclaveError ? [] : now.moves;
  const bare = { kind, id, memory: [], beside: [] };
  if ((kind === 'task' || kind === 'proposal' || kind === 'member') && moment.status !== null) {
    const state = statePaths[kind][moment.status] ?? moment.status;
    const before = moves.filter(({ sequence }) => sequence !== null && sequence <= moment.sequence);
    return { ...bare, state, since: before[0]?.to === state ? before[0].at : null, moves: before };
  }
  let { at } = moment;
  if ((kind === 'election' || kind === 'coordinator') && moment.leader?.id === id) {
    const state = leadingStates[kind];
    const { since } = moment.leader;
    const [won] = moves
      .flatMap((move) => (move.to === state && Math.abs(move.at - since) < SKEW_MS ? [move.at] : []))
      .sort((a, b) => Math.abs(a - since) - Math.abs(b - since));
    // The process is gone, or has been restarted since.
    if (won === undefined) return { ...bare, state, since, moves: [] };
    // A leader learns that it won only after its first entry is stored.
    at = Math.max(at, won);
  }
  if (now instanceof ConclaveError) throw now;
  return machineThen(now, { sequence: moment.sequence, at });
}
