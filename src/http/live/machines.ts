/**
 * Shows the current state of a statechart. Task, proposal and member charts are derived from the ledger. The charts of a
 * process are known only to that process, so it is queried.
 */
import { statePaths } from '../../../actors/table.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { AgentId, ProposalId } from '../../domain/base/ids.ts';
import type { Bus } from '../../ports.ts';
import { answered } from '../../sdk/client.ts';
import { namesIn, LedgerMoves, type ReadReplica } from '../../runtime/reads/index.ts';
import { replyValidatorFor } from '../../wire/validation/validator.ts';
import {
  ChartsSchema,
  MOVES_MAX,
  type LedgerChart,
  type MachineView,
  type ProcessChart,
} from '../../wire/views/protocol-charts.ts';
import type { Subjects } from '../../wire/subjects.ts';

export interface MachinesOptions {
  readonly readReplica: ReadReplica;
  readonly bus: Bus;
  readonly subjects: Subjects;
}

const PROCESS_PATIENCE_MS = 1_000;
const validator = replyValidatorFor(ChartsSchema);

export class MachineViews {
  readonly #options: MachinesOptions;
  readonly #moves = new LedgerMoves();

  /** Construct before the read replica starts, so that no entry is missed. */
  constructor(options: MachinesOptions) {
    this.#options = options;
    const { readReplica } = options;
    readReplica.onEntry((entry, sequence) => this.#moves.add(entry, sequence));
    readReplica.onGap(() => this.#moves.clear());
  }

  /** Throws `NOT_FOUND`, or `TIMEOUT` if the agent does not answer a query for its own charts. */
  async look(kind: MachineView['kind'], id: string): Promise<MachineView> {
    switch (kind) {
      case 'agent':
      case 'election':
      case 'coordinator':
        return this.#inProcess(kind, id as AgentId);
      default:
        return this.#options.readReplica.queries.cold.completed(() => this.#inLedger(kind, id));
    }
  }

  #inLedger(kind: LedgerChart, id: string): MachineView {
    const { readReplica } = this.#options;
    const state = this.#stateOf(kind, id);
    if (state === undefined) throw missing(kind, id);
    const moves = this.#moves.of(
      kind,
      id,
      namesIn(() => readReplica.state),
    );
    const [last] = moves;
    const since = last?.to === state ? last.at : null;
    return { kind, id, state, since, moves, memory: [], beside: [] };
  }

  #stateOf(kind: LedgerChart, id: string): string | undefined {
    const { readReplica } = this.#options;
    const { proposals } = readReplica.state;
    switch (kind) {
      case 'task': {
        const task = readReplica.queries.cold.kept.exact(id);
        return task && statePaths.task[task.status];
      }
      case 'proposal': {
        const proposal = proposals.get(id as ProposalId);
        return proposal && statePaths.proposal[proposal.status];
      }
      case 'member': {
        const status = readReplica.memberState(id as AgentId);
        return status === null ? undefined : statePaths.member[status];
      }
    }
  }

  #inProcess(kind: ProcessChart, id: AgentId): Promise<MachineView> {
    const { readReplica, bus, subjects } = this.#options;
    if (!readReplica.state.members.has(id)) throw missing('agent', id);
    const subject = subjects.charts(id);
    const { rejections } = readReplica;
    return new Promise((resolve, reject) => {
      bus.request({ subject, data: new Uint8Array(), timeoutMs: PROCESS_PATIENCE_MS }, (outcome) => {
        const heard = answered(outcome, { validator, subject, rejections });
        const charts = heard.kind === 'answer' ? heard.value.charts : [];
        const found = charts.find((each) => each.kind === kind);
        if (found !== undefined) {
          const beside = charts
            .filter((each) => each !== found)
            .map((each) => ({ kind: each.kind, state: each.state }));
          resolve({ id, ...found, beside });
        } else if (heard.kind === 'answer') reject(missing(`${kind} chart of`, id));
        else {
          const message = `${id} is not responding, and only it knows the state of its charts`;
          reject(new ConclaveError('TIMEOUT', message));
        }
      });
    });
  }
}

type Track = Pick<MachineView, 'state' | 'since' | 'moves'>;

interface Moment {
  readonly sequence: number;
  readonly at: number;
}

/**
 * The chart's state after a past entry. Throws `NOT_FOUND` if its retained transitions do not reach back that far. A parallel
 * region whose transitions do not is omitted.
 */
export function machineThen(machine: MachineView, last: Moment): MachineView {
  const { kind, id } = machine;
  const track = trackThen(machine, last);
  if (track === null)
    throw new ConclaveError(
      'NOT_FOUND',
      `the state of the ${kind} chart of ${id} at that time is no longer known`,
    );
  const regions = machine.regions?.flatMap((region) => {
    const then = trackThen(region, last);
    const isEvicted = region.moves.length === MOVES_MAX && then?.moves.length === 0;
    return then === null || isEvicted ? [] : [{ name: region.name, ...then }];
  });
  return { kind, id, ...track, memory: [], beside: [], ...(regions === undefined ? {} : { regions }) };
}

function trackThen(track: Track, last: Moment): Track | null {
  const isLater = ({ sequence, at }: Track['moves'][number]): boolean =>
    sequence === null ? at > last.at : sequence > last.sequence;
  const later = track.moves.filter(isLater);
  const moves = track.moves.slice(later.length);
  const next = later.at(-1);
  const state = next === undefined ? track.state : (moves[0]?.to ?? next.from);
  const since = next === undefined ? track.since : (moves[0]?.at ?? null);
  return state === null ? null : { state, since, moves };
}

function missing(what: string, id: string): ConclaveError {
  return new ConclaveError('NOT_FOUND', `there is no ${what} ${id}`);
}
