/** What a state says about one of Conclave's own statecharts. */
import type { MachineView } from '../../../wire/views/protocol-charts.ts';
import type { Queries } from '../queries.ts';

export interface ChartMoment {
  /** Of the last entry. */
  readonly sequence: number;
  readonly at: number;
  readonly leader: { readonly id: string; readonly since: number } | null;
  /** Of the task, proposal or agent; null if there was none. */
  readonly status: string | null;
}

export function chartMoment(queries: Queries, { kind, id }: Pick<MachineView, 'kind' | 'id'>): ChartMoment {
  const { sequence, at, leader } = queries.overview();
  const status =
    kind === 'task'
      ? queries.task(id)?.status
      : kind === 'proposal'
        ? queries.proposal(id)?.status
        : queries.agent(id)?.state;
  return { sequence, at, leader: leader?.isThere === true ? leader : null, status: status ?? null };
}
