/** Calls that list agents, send admin commands and trigger elections. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { type AdminCommandName, markOf } from '../../wire/admin-commands.ts';
import { checkNames, checkObject } from '../../wire/validation/unknown-name.ts';
import type { RequestBody } from '../../wire/operations.ts';
import { PAGE_ITEMS_MAX, type AgentView, type StatusView } from '../../wire/views/views.ts';
import type { AgentFilter, CallOptions, OrderOptions } from '../options/calls.ts';
import { duration } from '../options/option-values.ts';
import type { FleetSession } from './session.ts';

/** Interval between status requests while waiting for an election to finish. */
const ELECTION_POLL_MS = 20;

export async function listAgents(
  { caller }: FleetSession,
  filter: AgentFilter,
): Promise<readonly AgentView[]> {
  checkObject(filter, 'filter');
  const found: AgentView[] = [];
  const first = { ...filter, limit: PAGE_ITEMS_MAX };
  let cursor: string | null = null;
  do {
    const page: RequestBody<'agents'> = cursor === null ? first : { ...first, cursor };
    const { agents, next } = await caller.call('agents', page);
    found.push(...agents);
    cursor = next;
  } while (cursor !== null);
  return found;
}

export async function sendAdminCommand(
  { caller, random }: FleetSession,
  command: AdminCommandName,
  id: string,
  options: OrderOptions,
): Promise<void> {
  checkNames(options, { reason: true });
  await caller.call(command, { id, key: random.id(), ...options, ...markOf(command) });
}

/** Triggers an election, then polls `fetchStatus` until a later term has a leader. */
export async function triggerElection(
  { caller, clock, wait, timeoutMs }: FleetSession,
  options: CallOptions,
  fetchStatus: (options: CallOptions) => Promise<StatusView>,
): Promise<{ leader: string | null; term: number }> {
  checkNames(options, { timeoutMs: duration });
  const deadline = clock.now() + (options.timeoutMs ?? timeoutMs);
  const { term } = await caller.call('trigger', {}, options);
  for (;;) {
    const status = await fetchStatus({ timeoutMs: Math.max(1, deadline - clock.now()) });
    if (status.hasLeader && status.term > term) return { leader: status.leader, term: status.term };
    if (clock.now() >= deadline)
      throw new ConclaveError('TIMEOUT', `timed out waiting for a leader after term ${term}`);
    await wait(new Promise<void>((resolve) => clock.setTimeout(resolve, ELECTION_POLL_MS)));
  }
}
