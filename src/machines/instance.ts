/** What `fleet.named` returns for a machine. */
import {
  matchesState,
  type AnyEventObject,
  type AnyStateMachine,
  type AnyStateNode,
  type ContextFrom,
  type EventFromLogic,
  type OutputFrom,
  type TagsFrom,
} from 'xstate';
import { errorText } from '../domain/base/error-text.ts';
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { endStatuses, isOneOf } from '../domain/base/statuses.ts';
import { statePaths, type StateOf, type StateValueOf } from '../lib/state-paths.ts';
import { requestChecks, sendByName } from '../sdk/fleet/named.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { followSnapshots, untilTaken, type Followed } from '../sdk/requests/instances.ts';
import type { NamedHandle, NamedRequestOptions, NamedSendOptions } from '../sdk/tasks/named.ts';
import type { Receipt } from '../sdk/tasks/task.ts';
import { instanceView, type InstanceRecord } from '../wire/messages/instances.ts';
import { checkNames, unknownText } from '../wire/validation/unknown-name.ts';
import type { TaskView } from '../wire/views/views.ts';
import type { CompiledChart } from './chart.ts';
import { firstUnknown } from './known.ts';
import { restoredSnapshot } from './restore.ts';
import { checkedEvent, checkType } from './events.ts';
import { storedIn, untilInState } from './state-watch.ts';
import { isStateValue, MACHINE, tagsOf, type StoredMachine } from './stored.ts';
import { waitChecks, type WaitForOptions } from '../sdk/requests/wait-limit.ts';
import type { InstanceHistory } from '../wire/messages/instance-history.ts';
import { receivedValue } from '../wire/encoding/json-text.ts';
import { limitedWait } from '../sdk/fleet/request.ts';
import { replyIn } from '../values/errors/reply-in.ts';
import { isIgnoredIn } from '../wire/messages/ignored-events.ts';
import type { StoredRequest } from '../sdk/requests/answers.ts';
import { historyOf, type HistoryOptions } from '../sdk/fleet/history.ts';
import { codecFor } from '../values/codec.ts';
import type { TaskType } from '../sdk/definition/types.ts';

/** An instance as the ledger has it. The methods are not enumerable, so it can be compared, cloned and sent as JSON. */
export interface InstanceSnapshot<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The state value, as in XState. */
  readonly value: StateValueOf<Machine>;
  /** The context, as plain data. */
  readonly context: ContextFrom<Machine>;
  /** Id of the instance's task. */
  readonly id: string;
  /** Status of that task: `suspended` while it waits, and `completed` in a final state. */
  readonly status: TaskView['status'];
  /** The `version` of the code that stored it. */
  readonly version: number;
  /** The pending timers, each with its ledger time. */
  readonly timers: readonly { readonly label: string; readonly at: number }[];
  /** How many stored events it has not processed yet. */
  readonly unread: number;
  /** The machine's output, if the status is `completed`. */
  readonly output?: OutputFrom<Machine>;
  /** Why it failed, if the status is `failed`. */
  readonly error?: TaskView['error'];
  /** Whether it is in this state, or inside it. */
  matches(state: StateOf<Machine>): boolean;
  /** Whether an active state has this tag. */
  hasTag(tag: TagsFrom<Machine>): boolean;
  /**
   * Whether the event would cause a transition, according to this client's copy of the machine. False if the instance has ended, or is in
   * a state that this client's machine lacks.
   */
  can(event: EventFromLogic<Machine>): boolean;
}

/** What `request` resolves with. The snapshot may include later events, but these two fields concern only the event of the request. */
export interface RequestSnapshot<
  Machine extends AnyStateMachine = AnyStateMachine,
> extends InstanceSnapshot<Machine> {
  /**
   * True if the event caused no transition. The field is not enumerable. An instance remembers only its last 16 series of ignored events,
   * so the field can be undefined for a late repeat of an `idempotencyKey`.
   */
  readonly isIgnored?: boolean | undefined;
  /** The value of the action `reply` for this event, or null. Absent if the machine has neither `reply` nor `reject` among its actions. */
  readonly answer?: unknown;
}

export interface InstanceObserver<Machine extends AnyStateMachine = AnyStateMachine> {
  /** Gets each snapshot. */
  readonly next?: ((snapshot: InstanceSnapshot<Machine>) => unknown) | undefined;
  /**
   * Gets `ALREADY_ENDED` when the instance fails; the subscription continues, since a retry may continue the instance. Any other error has
   * ended the subscription. Default: such an error is logged.
   */
  readonly error?: ((error: ConclaveError) => unknown) | undefined;
  /** Called after the last snapshot of an instance that has completed or was cancelled. */
  readonly complete?: (() => unknown) | undefined;
}

/** A handle for the instance with a name. It also has the methods of any named handle, such as `result` and `cancel`. */
export interface InstanceHandle<
  Machine extends AnyStateMachine = AnyStateMachine,
  Input = unknown,
  Event = EventFromLogic<Machine>,
  Output = unknown,
> extends Omit<NamedHandle<Input, Output>, 'send'> {
  /**
   * Sends an event, and resolves when it is stored, which is before the machine processes it. With `orStart`, it starts the instance with
   * that input if there is none. Throws like `named.send`, and `INVALID` if the event does not match the `events` schema. Event types that
   * start with `xstate.` are refused, except `xstate.route`.
   *
   * ```ts
   * await fleet.named(door, 'front').send({ type: 'push' });
   * ```
   */
  send(event: Event, options?: NamedSendOptions<Input>): Promise<Receipt>;
  /** Returns the stored state. If the instance has none yet, it waits for the first. Throws `NOT_FOUND`, or like `waitFor`. */
  snapshot(): Promise<InstanceSnapshot<Machine>>;
  /**
   * Resolves when the stored state is this one or lies inside it. It misses a state that the machine leaves before it is stored. It
   * ignores states from before this client's latest event. Throws `ALREADY_ENDED` if the instance completes, fails or is cancelled in
   * another state, `NOT_FOUND` if there is no instance, and `INVALID` if the machine has no such state.
   */
  waitFor(state: StateOf<Machine>, options?: WaitForOptions): Promise<void>;
  /**
   * Sends an event, and resolves with the first stored snapshot that includes it. Throws like `send`; `ALREADY_ENDED` if the instance
   * fails or ends before it has processed the event; `INVALID` if its agent drops the event; and the error of the action `reject`. A
   * timeout or abort does not withdraw the event.
   */
  request(event: Event, options?: NamedRequestOptions<Input>): Promise<RequestSnapshot<Machine>>;
  /**
   * Calls the listener with the current snapshot, and then with each stored one in order, until the instance has completed or was
   * cancelled. If no task has the name yet, it waits for one. After an election or a long outage it continues with the latest snapshot.
   */
  subscribe(listener: InstanceObserver<Machine> | NonNullable<InstanceObserver<Machine>['next']>): {
    unsubscribe(): void;
  };
  /** Returns a page of the events that the instance has processed, newest first. Throws `NOT_FOUND` if there is no instance. */
  history(options?: HistoryOptions): Promise<InstanceHistory>;
}

export function instanceOf(
  chart: CompiledChart,
  definition: TaskType,
  handle: NamedHandle,
  session: FleetSession,
): InstanceHandle {
  const { type, name } = handle;
  const read = () => session.caller.ask('workflow', { type, name, value: MACHINE });
  const withChecked = async <Result>(
    event: unknown,
    send: (event: unknown) => Promise<Result>,
  ): Promise<Result> => {
    checkType(event);
    if (chart.events === null) return send(event);
    const codec = codecFor('machine', 'message');
    // A copy, because the caller may change the event while an asynchronous schema checks it.
    const sent = codec.write(event, 'event');
    await session.wait(checkedEvent(chart, sent.json, sent.marks));
    return send(codec.read(sent, 'event', { errors: chart.errors }));
  };
  const members: Omit<InstanceHandle, Exclude<keyof NamedHandle, 'send'>> = {
    send: (event, options) => withChecked(event, (checked) => handle.send(checked, options)),
    request: async (event, options = {}) => {
      checkNames<NamedRequestOptions>(options, requestChecks);
      const { timeoutMs, signal, ...sending } = options;
      const send = (): Promise<Followed> =>
        withChecked(event, (message) =>
          sendByName(session, definition, { type, name, message }, sending, (each) =>
            chart.givesAnswers
              ? session.sends.request({ isFollowed: true, ...each })
              : session.sends.followed(each),
          ),
        );
      const text = (timeout: string): string =>
        `${type} ${name} did not take the event within ${timeout}; it is not withdrawn, and may be taken later`;
      return await limitedWait(session, { timeoutMs, signal }, text, (stop, awaits) =>
        send().then((receipt) => {
          awaits(receipt.id);
          return outcomeOfRequest(chart, session, receipt, stop);
        }),
      );
    },
    subscribe: (listener) => subscribe(chart, handle, session, observerOf(listener)),
    history: (options = {}) => historyOf(session, handle, options),
    snapshot: async () => {
      let answer = await read();
      while (storedIn(answer.value) === undefined) {
        await untilInState(session, { type, name, paths: [], areStatesReported: true });
        answer = await read();
      }
      const { value: view, sequence } = answer;
      const { id, status, totals } = view;
      const hasOutcome = status === 'completed' || status === 'failed';
      const [outcome] = hasOutcome ? (await session.caller.call('outcomes', { ids: [id] })).outcomes : [];
      const end = given({ result: receivedValue(outcome?.result), error: outcome?.error });
      return snapshotOf(chart, {
        id,
        status,
        sequence,
        unread: totals.messages,
        state: storedIn(view),
        ...end,
      });
    },
    waitFor: async (state, options = {}) => {
      checkNames<WaitForOptions>(options, waitChecks);
      const paths = pathsOf(chart.paths, state);
      await untilInState(session, {
        type,
        name,
        paths,
        areStatesReported: chart.areStatesReported,
        ...options,
      });
    },
  };
  return { ...handle, ...members };
}

/** Waits for the snapshot that includes the event, and for its answer if one was asked for. */
async function outcomeOfRequest(
  chart: CompiledChart,
  { instances, answers }: FleetSession,
  receipt: Followed | (Followed & StoredRequest),
  signal: AbortSignal | undefined,
): Promise<RequestSnapshot> {
  try {
    const taken = await untilTaken(instances, receipt, signal);
    const isIgnored = isIgnoredIn(taken.state as StoredMachine, taken.number);
    const snapshot = Object.defineProperty(snapshotOf(chart, taken), 'isIgnored', { value: isIgnored });
    if (!('ticket' in receipt)) return snapshot;
    return Object.assign(snapshot, { answer: replyIn(await answers.until(receipt, signal)) });
  } finally {
    if ('ticket' in receipt) receipt.earlyAnswer.close();
  }
}

function observerOf(listener: unknown): InstanceObserver {
  if (typeof listener === 'function') return { next: listener as InstanceObserver['next'] };
  const parts = isRecord(listener) ? [listener['next'], listener['error'], listener['complete']] : [];
  const present = parts.filter((part) => part !== undefined);
  if (present.length > 0 && present.every((part) => typeof part === 'function'))
    return listener as InstanceObserver;
  throw invalidField(
    'listener',
    'must be a function, or an object with the functions next, error or complete',
  );
}

function subscribe(
  chart: CompiledChart,
  { type, name }: NamedHandle,
  session: FleetSession,
  observer: InstanceObserver,
): { unsubscribe(): void } {
  session.checkOpen();
  let isSubscribed = true;
  const logError = (text: string, err: unknown): void => session.log.error({ err, type, name }, text);
  // An error in a listener must not end the subscription, or the process.
  const tell = (call: () => unknown): void => {
    if (!isSubscribed) return;
    new Promise((resolve) => {
      resolve(call());
    }).catch((error: unknown) => logError('a listener of an instance threw', error));
  };
  const following = followSnapshots(
    session.instances,
    { type, name },
    {
      onSnapshot: (stored) => {
        const { error } = stored;
        if (instanceView(stored) !== null) tell(() => observer.next?.(snapshotOf(chart, stored)));
        if (error === undefined) return;
        const text = `${type} ${name} has failed: ${errorText(error)}`;
        tell(() => observer.error?.(new ConclaveError('ALREADY_ENDED', text, { cause: error })));
      },
      onEnd: (error) => {
        if (error === undefined) tell(() => observer.complete?.());
        else if (observer.error !== undefined) tell(() => observer.error?.(error));
        else if (error.code !== 'CLOSED') logError('the subscription to an instance has ended', error);
      },
    },
  );
  return {
    unsubscribe: () => {
      isSubscribed = false;
      following.close();
    },
  };
}

/** `stored` must be decoded. */
function snapshotOf(chart: CompiledChart, stored: InstanceRecord): InstanceSnapshot {
  const view = instanceView(stored);
  if (view === null) throw new ConclaveError('CONFLICT', `task ${stored.id} is no instance of a statechart`);
  const { tags: _tags, sequence: _sequence, ...fields } = view;
  const state = stored.state as StoredMachine;
  const { value } = state.snapshot;
  const methods: Pick<InstanceSnapshot, 'matches' | 'hasTag' | 'can'> = {
    matches: (wanted) => matchesState(wanted, value),
    // A stored state may lack its tags.
    hasTag: (tag: string) => (state.tags ?? tagsOf(chart, value)).includes(tag),
    can: (event: AnyEventObject) =>
      !isOneOf(endStatuses, view.status) &&
      firstUnknown(chart, { ...state, timers: [] }) === null &&
      restoredSnapshot(chart, state, stored.id).can(event),
  };
  for (const [key, method] of Object.entries(methods)) Object.defineProperty(fields, key, { value: method });
  return fields as InstanceSnapshot;
}

/** A misspelt state would wait for ever. */
function pathsOf(known: ReadonlyMap<string, AnyStateNode>, state: unknown): string[] {
  if (!isStateValue(state))
    throw invalidField('state', "must be a state, such as 'open.urgent' or { open: 'urgent' }");
  const paths = statePaths(state);
  const unknown = paths.find((path) => !known.has(path));
  if (unknown !== undefined)
    throw invalidField('state', `${unknown} ${unknownText(unknown, [...known.keys()])}`);
  return paths;
}
