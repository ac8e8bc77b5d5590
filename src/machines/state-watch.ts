/**
 * Waits until an instance is in a state. A state counts only if it includes this client's latest message to the instance.
 *
 * The leader watches the saves. The instance is read only to find its task, unless a receipt has just named that, and to explain why
 * it has ended elsewhere.
 */
import { errorText } from '../domain/base/error-text.ts';
import { ConclaveError, problemOf } from '../domain/base/errors.ts';
import { endStatuses, isOneOf } from '../domain/base/statuses.ts';
import { isInState } from '../domain/workflows/runs.ts';
import { readWorkflow } from '../sdk/fleet/named.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { untilAborted } from '../lib/until-aborted.ts';
import { plainAwait } from '../sdk/requests/awaiter.ts';
import { persistently } from '../sdk/requests/instances.ts';
import type { WorkflowView } from '../wire/messages/send.ts';
import type { StateResult } from '../wire/messages/waits.ts';
import { pollStates, type Reading, type WantedStates } from './state-polls.ts';
import { statePaths } from '../lib/state-paths.ts';
import { MACHINE, type StoredMachine } from './stored.ts';
import { withinLimit, type WaitForOptions } from '../sdk/requests/wait-limit.ts';

export interface StateWait extends WaitForOptions {
  readonly type: string;
  readonly name: string;
  /** Dotted paths of the states that must all be active. With none, any stored state will do. */
  readonly paths: readonly string[];
  /** The machine's active states always fit into a report, so the leader knows all of them. */
  readonly areStatesReported: boolean;
}

interface Target {
  readonly id: string;
  /** Number of the message that a state must include. */
  readonly message: number | undefined;
  /** The ledger sequence at which the wait began. */
  readonly since: number;
}

/** By then a client knows whether it may use a session. */
const UNSURE_MS = 3_000;
/** Reads that nobody awaits directly. */
const background = { timeoutMs: 120_000, wait: plainAwait };

export function storedIn({ saved }: Pick<WorkflowView, 'saved'>): StoredMachine | undefined {
  return saved.find(({ name }) => name === MACHINE)?.value as StoredMachine | undefined;
}

export function untilInState(session: FleetSession, wanted: StateWait): Promise<void> {
  const { type, name, paths } = wanted;
  session.checkOpen();
  const text = (timeout: string): string =>
    `${type} ${name} did not reach ${paths.join(', ')} within ${timeout}`;
  return session.wait(withinLimit(session.clock, wanted, text, (signal) => watch(session, wanted, signal)));
}

async function watch(session: FleetSession, wanted: StateWait, signal?: AbortSignal): Promise<void> {
  const { clock, caller, sends } = session;
  const { paths, areStatesReported } = wanted;
  const target =
    (paths.length === 0 ? null : sends.justStoredFor(wanted)) ??
    (await persistently(clock, signal, () => find(session, wanted)));
  if (target === null) return;
  const { message, since } = target;
  const { restores } = caller.seen;
  let { id } = target;
  const read = (): Promise<Reading> =>
    persistently(clock, signal, async () => {
      // The view lists the awaited message if it is unread.
      const view = await caller.call('workflow', { id, value: MACHINE, message }, background);
      id = view.id;
      const isReached = await judge(session, wanted, view, message !== undefined);
      return { isReached, isTaken: view.messages.length === 0 };
    });
  for (;;) {
    const asked = { id, states: paths, message, since };
    const result = areStatesReported ? await askLeader(session, asked, signal) : null;
    // The restored ledger may lack the task or the message.
    if (caller.seen.restores !== restores) return watch(session, wanted, signal);
    if (result === null) return pollStates(session, { ...asked, read, signal });
    // The instance has ended, so the read resolves or throws, unless a retry has continued it since.
    if (result.isReached || (await read()).isReached) return;
  }
}

/**
 * Resolves with null if the client must poll instead.
 *
 * A client that may send and hear public events can wait for the state after its own event, even if it may not read. The broker's
 * refusal shows only when a request has timed out, so a client whose session has never been answered also listens for that long.
 */
async function askLeader(
  session: FleetSession,
  asked: WantedStates,
  signal?: AbortSignal,
): Promise<StateResult | null> {
  const { clock, waits } = session.instances;
  if (waits.isServed || asked.message === undefined) return waits.until<StateResult>(asked, signal);
  const wait = waits.add<StateResult>(asked);
  const listening = new AbortController();
  const timer = clock.setTimeout(() => listening.abort(), UNSURE_MS);
  const heard = pollStates(session, { ...asked, read: null, signal: listening.signal }).then(
    () => ({ isReached: true }),
    () => wait.result,
  );
  try {
    return await untilAborted(Promise.race([wait.result, heard]), signal);
  } catch (error) {
    if (problemOf(error).code === 'FORBIDDEN') return null;
    throw error;
  } finally {
    wait.close();
    clock.clearTimeout(timer);
    listening.abort();
  }
}

/** Finds the task that has the name, and the message to await. Returns null if the instance is in the state already. */
async function find(session: FleetSession, wanted: StateWait): Promise<Target | null> {
  const { caller, sends } = session;
  const { type, name, paths } = wanted;
  const { value: view, sequence } = await caller.ask('workflow', { type, name, value: MACHINE }, background);
  const { id, totals } = view;
  const known = paths.length === 0 ? 0 : sends.latestTo({ id, type, name });
  const message = known ?? (totals.messages === 0 ? 0 : await lastUnread(session, id));
  const includesMessage = known === 0 || totals.messages === 0;
  if (includesMessage && (await judge(session, wanted, view, message > 0))) return null;
  // If the unknown message was taken between the two reads, the saves since the first may lack it.
  const since = message === 0 && !includesMessage ? Number.MAX_SAFE_INTEGER : sequence;
  return { id, message: message === 0 ? undefined : message, since };
}

/** Any unread message may be this client's. Returns 0 if there is none. */
async function lastUnread(session: FleetSession, id: string): Promise<number> {
  const { messages } = await readWorkflow(session, { id }, { preview: 0 });
  return messages.findLast(({ kind }) => kind === 'sent')?.number ?? 0;
}

/** Whether the view shows the wanted state. Throws `ALREADY_ENDED` if the instance has ended without it. */
async function judge(
  { caller }: FleetSession,
  { type, name, paths }: StateWait,
  view: WorkflowView,
  awaitsMessage: boolean,
): Promise<boolean> {
  const { id, status, messages } = view;
  const stored = storedIn(view);
  const states = stored === undefined ? null : statePaths(stored.snapshot.value);
  const isIn = states !== null && paths.every((path) => isInState(states, path));
  // A final state was stored after every message, even one that it leaves unread.
  const isAfter = messages.length === 0 || status === 'completed';
  // The message has also left the mailbox if a cancelled instance has passed it on.
  const isDoubtful = status === 'cancelled' && awaitsMessage;
  if (isIn && isAfter && !isDoubtful) return true;
  if (!isOneOf(endStatuses, status)) return false;
  const { outcomes } = await caller.call('outcomes', { ids: [id] }, background);
  const { error, unread } = outcomes[0] ?? {};
  if (isIn && isAfter && unread === undefined) return true;
  const where = states === null ? 'before its first state' : `in state ${states.join(', ')}`;
  const when = isIn ? ', before it took the latest event' : '';
  const why = error === undefined ? '' : `: ${errorText(error)}`;
  throw new ConclaveError('ALREADY_ENDED', `${type} ${name} is ${status} ${where}${when}${why}`, {
    cause: error,
  });
}
