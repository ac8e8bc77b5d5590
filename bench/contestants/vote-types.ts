/** One decision, made by a panel and by child tasks. Either way, each of five agents judges the same data with the same function. */
import { defineWorkflow, defineTask } from 'conclave';

export const SEATS = ['dns', 'edr', 'intel', 'mail', 'proxy'];

/** It needs every seat, so that a panel cannot close before it has done all the work that the child tasks do. */
export function proposalFor(host: unknown) {
  return { type: 'quarantine', data: host, panel: SEATS, needs: SEATS.length };
}

function judge(host: unknown): 'approve' | 'reject' {
  return typeof host === 'string' ? 'approve' : 'reject';
}

export const vote = ({ data }: { readonly data: unknown }) => judge(data);

/** Both workflows return the number of approvals. */
export const byPanel = defineWorkflow('by-panel');
export const byChildren = defineWorkflow('by-children');

export const handlers = [
  byPanel.handle(async ({ payload }, { ask }) => {
    const { ballots } = await ask('verdict', proposalFor(payload));
    return ballots.filter(({ decision }) => decision === 'approve').length;
  }),
  // One `call` starts all children in one write, and wakes the workflow only once.
  byChildren.handle(async ({ payload }, { call }) => {
    const children = SEATS.map((seat) => ({ type: 'judge', payload, requiredCapabilities: [seat] }));
    return (await call('verdict', children)).filter((decision) => decision === 'approve').length;
  }),
  defineTask('judge').handle(({ payload }) => judge(payload)),
];
